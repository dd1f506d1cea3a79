"""Tests of the comparison of an output with its input; the step "harness" of scripts/test."""

import unittest

from comparison import Expectation, differences
from decoding import Reading, Track

BEEPS = [(0.5 * index, 0.06 + 0.006 * index) for index in range(28)]


def audio(beeps):
    reading = Reading()
    reading.tracks.append(Track(0, "", False, beeps))
    return reading


def faults(beeps):
    """What is wrong with a run that has the input from 9.6 s to 10.6 s."""
    return list(differences([audio(beeps)], audio(BEEPS), Expectation([0], start=9.8, end=10.4)))


class AudioAlone(unittest.TestCase):
    def test_beeps_that_are_cut_do_not_place_a_run(self):
        self.assertEqual(faults([(2.0, 0.04), (2.366, 0.18), (2.866, 0.133)]), [])
        self.assertEqual(faults([(2.0, 0.04), (2.366, 0.18)]), [])
        self.assertEqual(faults([(2.366, 0.18), (2.866, 0.133)]), [])

    def test_a_moved_beep_is_found(self):
        self.assertIn("wrong times", " ".join(faults([(2.0, 0.04), (2.366, 0.18), (2.966, 0.186)])))
