"""Checks results against scripts/thresholds.json, which explains its own fields.

Single runs differ by more than a limit's margin, so each repeat only votes: it holds or it misses, against the baseline
of the same repeat. More repeats are made until one side leads clearly, and the majority decides.
"""
import json
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from .build import ROOT
from .report import Results, Row, progress, rounded

# If a sixth of the repeats vote wrongly, these leads pass under 1 % of the regressions, and give a false alarm for one
# limit in 3,000. A run has over twenty limits, which is why a miss needs the larger lead.
LEAD_TO_HOLD = 3
LEAD_TO_MISS = 5
REPEAT_LIMIT = 21


@dataclass(frozen=True)
class Limit:
    """An entry of the file."""

    case: str
    system: str
    metric: str
    most: float
    against: str = ""
    slack: float = 0
    why: str = ""

    @property
    def systems(self) -> list[str]:
        """The systems that it needs."""
        return [self.system, self.against] if self.against else [self.system]

    def applies_to(self, case: str) -> bool:
        """True for the case that it names, or for all cases whose first word it names."""
        return self.case in (case, case.split("-")[0])

    def describe(self) -> str:
        """How the highest value that passes is derived."""
        if not self.against:
            return "absolute"
        return f"{self.most} x {self.against}" + (f" + {self.slack}" if self.slack else "")


class Verdict:
    """The votes of a case's repeats on one limit."""

    def __init__(self, limit: Limit, systems: dict[str, list[Row]]) -> None:
        figures = _by_repeat(systems.get(limit.system, []), limit.metric)
        baselines = _by_repeat(systems.get(limit.against, []), limit.metric)
        repeats = figures.keys() & baselines.keys() if limit.against else figures.keys()
        # The figure and its bound, of the repeats that have both. Any other repeat counts as a miss.
        self.pairs: list[tuple[float, float]] = []
        for repeat in repeats:
            figure = figures[repeat]
            baseline = baselines[repeat] if limit.against else 1.0
            if figure is not None and baseline is not None:
                self.pairs.append((figure, baseline * limit.most + limit.slack))
        self.repeat_count = len(repeats)
        self.held_count = sum(figure <= bound for figure, bound in self.pairs)
        self._lead = 2 * self.held_count - self.repeat_count

    @property
    def holds(self) -> bool:
        """True if most repeats hold."""
        return self._lead > 0

    @property
    def is_settled(self) -> bool:
        """True if more repeats are of no use."""
        is_clear = self._lead >= LEAD_TO_HOLD or self._lead <= -LEAD_TO_MISS
        return is_clear or self.repeat_count == 0 or self.repeat_count >= REPEAT_LIMIT

    def describe(self) -> str:
        """The medians of the figures and of their bounds, and the votes."""
        if not self.pairs:
            return "the figure or its baseline is missing"
        figures, bounds = zip(*self.pairs, strict=True)
        return f"{median(figures):.3f} against {median(bounds):.3f}; {self.held_count} of {self.repeat_count} repeats hold"


def read_limits() -> list[Limit]:
    """The entries of the file. An unknown field is an error."""
    return [Limit(**entry) for entry in json.loads(Path(ROOT, "scripts", "thresholds.json").read_text())["checks"]]


def repeat_until_settled(limits: list[Limit], results: Results, measure: Callable[[str, str], Row | None]) -> None:
    """Adds repeats to the results for each limit whose votes are close. `measure` takes a case and a system."""
    for case, systems in results.items():
        while open_limits := [limit for limit in limits
                              if limit.applies_to(case) and not Verdict(limit, systems).is_settled]:
            repeat = 1 + max(number for rows in systems.values() for number in _by_repeat(rows, ""))
            names = list(dict.fromkeys(name for limit in open_limits for name in limit.systems))
            for name in in_turns(names, repeat):
                row = measure(case, name) or {"out": "nothing"}
                systems[name].append(row | {"repeat": repeat})
                progress(f"repeat {repeat + 1} of {case} {name} {rounded(row)}")


def in_turns(systems: list[str], repeat: int) -> list[str]:
    """The order of a repeat. It alternates, so that no system always runs before its baseline."""
    return systems[::-1] if repeat % 2 else systems


def check_thresholds(limits: list[Limit], results: Results, chosen: Collection[str]) -> int:
    """Prints the limits of the cases in the results, and returns how many are missed.

    A limit without its figures is missed, unless it needs a system that is not among the `chosen` ones.
    """
    missed = 0
    print("\n### Thresholds\n")
    for limit, case in _applying(limits, results):
        subject = f"{case:12} {limit.system:12} {limit.metric:4} ({limit.describe()})"
        if left_out := [name for name in limit.systems if name not in chosen]:
            print(f"not judged  {subject}: --systems leaves out {left_out[0]}")
            continue
        verdict = Verdict(limit, results[case])
        missed += not verdict.holds
        print(f"{'holds ' if verdict.holds else 'MISSED'}  {subject}: {verdict.describe()}")
    return missed


def _applying(limits: list[Limit], results: Results) -> Iterator[tuple[Limit, str]]:
    """Each limit with each of its cases."""
    return ((limit, case) for limit in limits for case in results if limit.applies_to(case))


def _by_repeat(rows: list[Row], metric: str) -> dict[int, float | None]:
    """The metric of each repeat. Only rows of added repeats carry their number."""
    return {row.get("repeat", index): row.get(metric) for index, row in enumerate(rows)}
