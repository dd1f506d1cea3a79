"""Tests of the model of a decoder's buffers, with small made streams; the step "harness" of scripts/test."""

import unittest

import buffer_model
import transport
from buffer_model import Arrivals, Frame, Limits

VIDEO = 0x100
AUDIO = 0x101
STEP = 0.04


def ticks(seconds):
    return round(seconds * 90000) % (1 << 33)


def clock(seconds):
    return (b"\x47\x01\x00\x20\xb7\x10" + (ticks(seconds) << 15).to_bytes(6, "big")).ljust(188, b"\xff")


def frame(due, count=1, pid=VIDEO):
    """The `count` packets of a PES packet."""
    time = ticks(due)
    stamp = (2 << 36 | time >> 30 << 33 | (time >> 15 & 0x7FFF) << 17 | (time & 0x7FFF) << 1).to_bytes(5, "big")
    first = bytes([0x47, 0x41, pid & 255, 0x10, 0, 0, 1, 0xE0 if pid == VIDEO else 0xC0, 0, 0, 0x80, 0x80, 5]) + stamp
    return [first.ljust(188, b"U")] + [bytes([0x47, 1, pid & 255, 0x10]).ljust(188, b"U")] * (count - 1)


def table(*pids):
    tracks = b"".join(bytes([0x1B, 0xE1, pid & 255, 0xF0, 2, 0x80, 0]) for pid in pids)
    section = bytes([2, 0xB0, 13 + len(tracks), 0, 1, 0xC1, 0, 0, 0xE1, 0, 0xF0, 0]) + tracks
    return (b"\x47\x50\x00\x10\0" + section + transport.checksum(section)).ljust(188, b"\xff")


def stream(intervals, start=0):
    """The packets of each interval, between PCRs that are STEP apart."""
    parts = [clock(start + STEP * number) + b"".join(packets) for number, packets in enumerate(intervals)]
    return b"".join(parts) + clock(start + STEP * len(intervals))


def slide(step_count):
    """The intervals of small frames, and of a large one that is due after 2.1 s and takes `step_count` intervals."""
    intervals = [[] for _ in range(75)]
    start = 51 - step_count
    for number in range(75):
        if number != 50:
            intervals[min(number, start) if number < 50 else number] += frame(0.1 + STEP * number)
    for index, packet in enumerate(frame(2.1, 340)):
        intervals[start + index * step_count // 340].append(packet)
    return intervals


class BufferModelTests(unittest.TestCase):
    def expect(self, made, fault=None, **limits):
        found = list(buffer_model.faults(made, Limits(**limits)))
        self.assertEqual(len(found), int(fault is not None), found)
        for sentence in found:
            self.assertIn(fault, sentence)

    def test_a_frame_must_be_whole_when_it_is_due(self):
        # The frame has the first half of the interval.
        filling = [transport.NULL_PACKET] * 10
        self.expect(stream([frame(0.02, 9) + filling]))
        self.expect(stream([frame(0.019, 9) + filling]), "video are late, by up to 1.0 ms")

    def test_audio_must_fit_its_buffer(self):
        def overflows(lead):
            intervals = [frame(lead + STEP * number, 7, AUDIO) for number in range(50)]
            for packets in intervals:
                packets[0] = packets[0][:18] + b"\xff\xfd" + packets[0][20:]
            return list(buffer_model.overflows(Arrivals(stream(intervals))))

        self.assertEqual(overflows(0.1), [])
        self.assertIn("in a buffer of 3584", overflows(0.14)[0])

    def test_a_pcr_after_a_frame_is_no_part_of_it(self):
        self.expect(stream([frame(0.04), [], [], []]))

    def test_an_excuse_holds_only_for_its_kind_of_track(self):
        made = stream([frame(0.1), frame(0, pid=AUDIO)])
        self.expect(made, "audio are late", may_video_be_late=True)
        self.expect(made, may_audio_be_late=True)

    def test_video_leads_by_the_window_and_the_delay(self):
        self.expect(stream([frame(0.45)]), window=0.3)
        self.expect(stream([frame(0.47)]), "video is too early", window=0.3)
        self.expect(stream([frame(0.17)]), "video is too early", window=0)

    def test_video_never_leads_by_more_than_a_second(self):
        self.expect(stream([frame(1.05)]))
        self.expect(stream([frame(1.07)]), "video is too early")
        self.expect(stream([frame(1.07)]), "video is too early", window=1)

    def test_only_remuxed_audio_must_have_a_short_lead(self):
        self.expect(stream([frame(0.2, pid=AUDIO)]))
        self.expect(stream([frame(0.7, pid=AUDIO)]), "audio is too early")
        self.expect(stream([frame(0.7, pid=AUDIO)]), is_remuxed=False)

    def test_frames_after_the_last_pcr_are_judged(self):
        self.expect(stream([[]]) + frame(0.2)[0], window=0)
        self.expect(stream([[]]) + frame(0.3)[0], "video is too early", window=0)
        self.expect(stream([[]]) + frame(0.03)[0], "video are late")

    def test_pcrs_are_close_and_rise(self):
        self.expect(clock(0), "fewer than two PCRs")
        self.expect(clock(0) + clock(0.041), "41.0 ms apart")
        self.expect(clock(1) + clock(1), "does not rise")
        self.expect(clock(1) + clock(0.99), "does not rise")

    def test_the_clock_may_wrap(self):
        start = (1 << 33) / 90000 - 0.05
        self.expect(stream([frame(start + 0.1), frame(start + 0.14), []], start), window=0.7)

    def test_a_large_frame_must_use_the_window(self):
        self.expect(stream(slide(17)), window=0.7)
        self.expect(stream(slide(10)), "burst", window=0.7)
        self.expect(stream(slide(1)), "burst", window=0.7)
        self.expect(stream(slide(8)), window=0.3)

    def test_bursts_are_judged_only_in_remuxed_files_with_a_window(self):
        self.expect(stream(slide(1)))
        self.expect(stream(slide(1)), window=0)
        self.expect(stream(slide(1)), window=0.7, is_remuxed=False)

    def test_a_burst_is_allowed_only_near_a_change_of_the_tracks(self):
        for number, pids, fault in [(49, [VIDEO, AUDIO], None), (49, [VIDEO], "burst"), (5, [VIDEO, AUDIO], "burst")]:
            intervals = slide(1)
            intervals[0].append(table(VIDEO))
            intervals[number].append(table(*pids))
            self.expect(stream(intervals), fault, window=0.7)

    def test_the_lower_bound_is_that_of_the_densest_run_of_frames(self):
        frames = [Frame(True, due, 0, size=size) for due, size in [(0, 100), (2, 1000), (2.2, 1000), (5, 100)]]
        self.assertAlmostEqual(buffer_model.lowest_peak(frames, 0.3), 2000 / 0.5)
        self.assertAlmostEqual(buffer_model.lowest_peak(frames, 0.1), 1000 / 0.1)
        self.assertAlmostEqual(buffer_model.lowest_peak(frames[:2], 1), 1000 / 0.68)

    def test_tracks_are_told_apart(self):
        video = frame(0.1, 3)
        arrivals = Arrivals(stream([video[:1] + frame(0.1, 2, AUDIO) + video[1:]]))
        self.assertEqual([(each.first, each.last, each.size) for each in arrivals.frames(True)], [(1, 5, 3 * 188)])
        self.assertEqual([(each.first, each.last, each.size) for each in arrivals.frames(False)], [(2, 3, 2 * 188)])
