"""Tests of the judge of players, with made output; the step "harness" of scripts/test."""

import array
import unittest

import cards
import watching
from players import SAMPLE_RATE, Output

ENTRY = cards.Entry(2, "video", "mp4", 4, audio="aac")


def faults(sound_delay=0, step=1, lower_left=cards.WHITE):
    unsigned = cards.beeps(ENTRY)
    samples = array.array("h", (256 * (unsigned[int(index * step)] - 128) for index in range(int(len(unsigned) / step))))
    assert cards.BEEP_RATE == SAMPLE_RATE
    output = Output(sounds=[(10 + sound_delay, samples.tobytes())])
    output.pictures = [(10 + index / 2, (2, index % 8, lower_left, cards.BLACK)) for index in range(-1, 8)]
    return "; ".join(watching.faults(output, [ENTRY], 9, 1))


class WatchingTests(unittest.TestCase):
    def test_the_input_itself_passes(self):
        self.assertEqual(faults(), "")

    def test_sound_at_a_wrong_rate_is_off_pitch(self):
        self.assertIn("8 of 8 beeps are off pitch", faults(step=48000 / 44100))

    def test_late_sound_is_out_of_step(self):
        self.assertIn("is 0.500 s behind", faults(sound_delay=0.5))

    def test_a_turned_picture_is_not_upright(self):
        self.assertIn("0 of 8 pictures upright", faults(lower_left=cards.BLACK))
