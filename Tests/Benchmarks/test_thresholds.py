"""Tests of the benchmark's limits; the step "harness" of scripts/test."""
import contextlib
import io
import itertools
import unittest

import bursts
import comparison
import fanout
from harness.thresholds import REPEAT_LIMIT, Limit, check_thresholds, read_limits, repeat_until_settled

LIMIT = Limit("send", "new", "cpu", 1.25, against="old")


class ThresholdTests(unittest.TestCase):
    def check(self, systems: dict[str, list[float | None]], chosen: str = "new old") -> tuple[int, str]:
        results = {"send-8": {name: [{"cpu": value} for value in values] for name, values in systems.items()}}
        with contextlib.redirect_stdout(io.StringIO()) as output:
            return check_thresholds([LIMIT], results, chosen.split()), output.getvalue()

    def settle(self, *figures: float) -> tuple[int, int]:
        """The repeats made and the limits missed, when `new` measures the figures in turn and `old` always 1."""
        turns = itertools.cycle(figures)
        results = {"send-8": {"new": [{"cpu": next(turns)}], "old": [{"cpu": 1.0}]}}
        with contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(io.StringIO()):
            repeat_until_settled([LIMIT], results, lambda _, name: {"cpu": next(turns) if name == "new" else 1.0})
            return len(results["send-8"]["new"]), check_thresholds([LIMIT], results, ["new", "old"])

    def test_each_repeat_is_compared_with_its_own_baseline(self) -> None:
        self.assertEqual(self.check({"new": [1.2, 2.4, 9], "old": [1, 2, 1]})[0], 0)
        self.assertEqual(self.check({"new": [1.3, 2.6, 0.1], "old": [1, 2, 9]})[0], 1)

    def test_a_missing_figure_or_baseline_is_a_miss(self) -> None:
        cases: list[dict[str, list[float | None]]] = [
            {"new": [None], "old": [1]}, {"new": [1], "old": [None]}, {"new": [1]}, {"old": [1]}, {}]
        for systems in cases:
            missed, output = self.check(systems)
            self.assertEqual(missed, 1, systems)
            self.assertIn("is missing", output)

    def test_one_good_repeat_does_not_hide_failed_ones(self) -> None:
        self.assertEqual(self.check({"new": [1, None, None], "old": [1, 1, 1]})[0], 1)

    def test_a_limit_of_a_system_that_was_left_out_is_named(self) -> None:
        missed, output = self.check({"new": [9]}, chosen="new")
        self.assertEqual(missed, 0)
        self.assertIn("leaves out old", output)

    def test_repeats_go_on_until_one_side_leads(self) -> None:
        self.assertEqual(self.settle(1), (3, 0))
        self.assertEqual(self.settle(2), (5, 1))
        self.assertEqual(self.settle(2, 2, 1, 1, 1, 1, 1), (7, 0))
        self.assertEqual(self.settle(2, 1), (REPEAT_LIMIT, 1))

    def test_every_limit_names_a_case_and_systems_that_are_measured(self) -> None:
        for limit in read_limits():
            if limit.case in ("fanout-16", "half-16"):
                self.assertLessEqual(set(limit.systems), set(fanout.SYSTEMS), limit)
            elif limit.case == "bursts":
                self.assertLessEqual(set(limit.systems), set(bursts.SYSTEMS), limit)
                self.assertIn(limit.metric, [metric for metric, _, _ in bursts.COLUMNS])
            else:
                self.assertTrue(any(map(limit.applies_to, comparison.QUICK_CASES)), limit)
                self.assertLessEqual(set(limit.systems), set(comparison.QUICK_SYSTEMS), limit)
