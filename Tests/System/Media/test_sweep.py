"""Tests of the media sweep's verdict; the step "harness" of scripts/test."""

import contextlib
import io
import unittest

import sweep


class ReportTests(unittest.TestCase):
    def report(self, passed, skipped=0, failed=0):
        outcomes = [set()] * passed + [{"a rendition is too slow to compare"}] * skipped + [None] * failed
        with contextlib.redirect_stdout(io.StringIO()) as output:
            return sweep.report(dict(enumerate(outcomes, 1))), output.getvalue()

    def test_one_failed_seed_fails_the_sweep(self):
        self.assertEqual(self.report(20)[0], 0)
        self.assertEqual(self.report(20, failed=1)[0], 1)

    def test_a_few_skipped_comparisons_are_named(self):
        status, output = self.report(18, skipped=2)
        self.assertEqual(status, 0)
        self.assertIn("[19, 20]", output)

    def test_more_skipped_comparisons_fail_the_sweep(self):
        self.assertEqual(self.report(16, skipped=4)[0], 1)
        self.assertEqual(self.report(0, skipped=2)[0], 1)
