"""Checks results against scripts/thresholds.json, which explains its own fields."""
import json
import statistics
from pathlib import Path
from typing import Any

from .build import ROOT
from .report import Results, Row, metric_values


def check_thresholds(results: Results) -> int:
    """Prints each threshold whose figures were measured, and returns how many are missed."""
    checks = json.loads(Path(ROOT, "scripts", "thresholds.json").read_text())["checks"]
    missed = 0
    print("\n### Thresholds\n")
    for check in checks:
        for case, systems in results.items():
            if check["case"] not in (case, case.split("-")[0], "*"):
                continue
            values = metric_values(systems.get(check["system"], []), check["metric"])
            if not values or not (bound := _limit(check, case, results)):
                continue
            limit, explanation = bound
            figure = _figure(check, values)
            holds = figure <= limit
            missed += not holds
            print(f"{'holds ' if holds else 'MISSED'}  {case:12} {check['system']:12} {check['metric']:8} "
                  f"{figure:.3f} <= {limit:.3f} ({explanation})")
    return missed


def _figure(check: dict[str, Any], values: list[float]) -> float:
    """What stands for all repeats of one system."""
    return min(values) if check.get("best") else statistics.median(values)


def _limit(check: dict[str, Any], case: str, results: Results) -> tuple[float, str] | None:
    """The highest value that passes, and how it is derived; None if no system to compare with was measured."""
    if "against" not in check:
        return check["most"], "absolute"
    systems = results.get(check.get("in", case), {})
    figures = {name: _figure(check, values) for name in check["against"]
               if (values := metric_values(systems.get(name, []), check["metric"]))}
    if not figures:
        return None
    best = min(figures, key=lambda name: figures[name])
    explanation = f"{check['most']} x {best}" + (f" + {check['slack']}" if "slack" in check else "")
    explanation += _describe_ratios(results[case][check["system"]], systems[best], check["metric"])
    return figures[best] * check["most"] + check.get("slack", 0), explanation


def _describe_ratios(rows: list[Row], others: list[Row], metric: str) -> str:
    """The quartiles of each repeat's ratio. If they disagree with the ratio of the medians, there were too few repeats."""
    ratios = [row[metric] / other[metric] for row, other in zip(rows, others, strict=False)
              if row.get(metric) and other.get(metric)]
    if len(ratios) < 5:
        return ""
    low, median, high = statistics.quantiles(ratios)
    return f"; repeat by repeat {median:.3f}, half of them from {low:.3f} to {high:.3f}"
