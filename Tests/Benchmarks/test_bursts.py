"""Tests of the arithmetic of `scripts/bench bursts`; the step "harness" of scripts/test."""
import itertools
import random
import statistics
import unittest
from xml.etree import ElementTree

from burst_capture import TICKS, TIMESTAMP_RANGE, Capture
from burst_optimum import Span, corridor, optimal_arrivals, taut_string
from burst_plot import plot
from burst_rates import peak_rate, rate_series, slowest_link
from harness.media import DATAGRAM_SIZE, PACKET_SIZE


class RateTests(unittest.TestCase):
    def test_an_even_stream_peaks_at_its_rate(self) -> None:
        arrivals = [(number / 1000, 125) for number in range(1000)]
        self.assertAlmostEqual(peak_rate(arrivals, 0.01), 1e6)
        self.assertAlmostEqual(peak_rate(arrivals, 0.1), 1e6)

    def test_the_window_slides(self) -> None:
        arrivals = [(0, 100), (0.099, 1000), (0.101, 1000), (0.25, 100)]
        self.assertAlmostEqual(peak_rate(arrivals, 0.1), 160_000)
        self.assertEqual(rate_series(arrivals, 0.1), [88_000, 80_000, 8000])

    def test_the_last_datagram_of_a_burst_may_wait_for_the_whole_queue(self) -> None:
        self.assertAlmostEqual(slowest_link([(0, 1000)] * 11, 0.05), 1_600_000, delta=1)

    def test_an_idle_link_takes_one_datagram_at_any_rate(self) -> None:
        self.assertAlmostEqual(slowest_link([(0, 1000)], 0.05), 0, delta=1)
        self.assertAlmostEqual(slowest_link([(0, 1000), (0.95, 1000)], 0.05), 8000, delta=1)

    def test_the_link_is_set_by_the_worst_run_of_datagrams(self) -> None:
        generator = random.Random(1)
        times = sorted(generator.random() ** 3 for _ in range(100))
        worst = max(8000 * (last - first) / (times[last] - times[first] + 0.05)
                    for first, last in itertools.combinations(range(100), 2))
        self.assertAlmostEqual(slowest_link([(time, 1000) for time in times], 0.05), worst, delta=1)


class OptimumTests(unittest.TestCase):
    def test_a_frame_is_spread_over_its_window(self) -> None:
        arrivals = optimal_arrivals([(0, 1)] * 25)
        self.assertEqual([size for _, size in arrivals], [DATAGRAM_SIZE] * 3 + [4 * PACKET_SIZE])
        self.assertEqual([round(time, 6) for time, _ in arrivals], [0.28, 0.56, 0.84, 1])

    def test_the_string_bends_only_where_a_bound_forces_it(self) -> None:
        gates = [(0, 0, 0), (1, 0, 9), (2, 0, 2), (3, 10, 20), (4, 10, 20), (5, 12, 12)]
        self.assertEqual(taut_string(gates), [(0, 0), (2, 2), (3, 10), (5, 12)])

    def test_random_streams_keep_their_bounds_at_the_lowest_peak(self) -> None:
        for seed in range(50):
            generator = random.Random(seed)
            window = generator.choice([0.01, 0.1, 0.7])
            spans: list[Span] = []
            for frame in range(60):
                spans += [(frame / 25 - window, frame / 25)] * generator.choice([1, 2, 5, 10, 200])
            gates = corridor(spans)
            # No schedule is slower than what must be sent between two gates.
            lowest = max((late[1] - early[2]) / (late[0] - early[0]) for early, late in itertools.combinations(gates, 2))
            peak = max((end[1] - start[1]) / (end[0] - start[0]) for start, end in itertools.pairwise(taut_string(gates)))
            self.assertAlmostEqual(peak / lowest, 1, msg=seed)
            sent = 0
            for time, size in optimal_arrivals(spans):
                sent += size // PACKET_SIZE
                earliest, latest = spans[sent - 1]
                self.assertTrue(earliest - 1e-9 <= time <= latest + 1e-9, seed)
            self.assertEqual(sent, len(spans))


def video_packet(ticks: int, is_keyframe: bool) -> bytes:
    """A whole frame with this PCR, which is due 200 ms later."""
    clock = (ticks % TIMESTAMP_RANGE << 15).to_bytes(6)
    due = (ticks + TICKS // 5) % TIMESTAMP_RANGE
    field = (due >> 30 << 33 | (due >> 15 & 0x7FFF) << 17 | (due & 0x7FFF) << 1 | 0x21_0001_0001).to_bytes(5)
    return b"\x47\x41\x00\x30\x07" + (b"\x50" if is_keyframe else b"\x10") + clock + b"\0\0\1\xe0\0\0\x80\x80\x05" + field


def capture(table_interval: int) -> Capture:
    """Ten frames a second, each in a datagram, and a keyframe each second. The timestamps wrap."""
    stream = b""
    arrivals = []
    for number in range(41):
        packets = [b"\x47\x40\x00\x10\0\0", b"\x47\x50\x00\x10\0\2"] if number % table_interval == 0 else []
        packets.append(video_packet((number - 15) * TICKS // 10, number % 10 == 0))
        stream += b"".join(packet.ljust(PACKET_SIZE, b"\xff") for packet in packets)
        arrivals.append((number / 10, len(packets) * PACKET_SIZE))
    return Capture(stream, arrivals)


class CaptureTests(unittest.TestCase):
    def test_a_player_waits_for_the_tables_a_keyframe_and_its_time(self) -> None:
        for table_interval, wait in ((10, 0.5), (20, 1.0)):
            delays = capture(table_interval).join_delays()
            self.assertAlmostEqual(statistics.mean(whole for whole, _ in delays), wait)
            self.assertAlmostEqual(statistics.mean(shown for _, shown in delays), wait + 0.2)

    def test_only_video_gets_the_window(self) -> None:
        widths = [round(latest - earliest, 2) for earliest, latest in capture(10).spans(0.7)]
        self.assertEqual(widths[:4], [0, 0, 0.7, 0.7])

    def test_the_duration_includes_the_last_frame(self) -> None:
        self.assertAlmostEqual(capture(10).duration, 4.1)


class PlotTests(unittest.TestCase):
    def test_panels_share_their_scale(self) -> None:
        drawing = ElementTree.fromstring(plot({"a & b": [1, 19], "c": [2, 2]}, 0.1))
        labels = [[text.text for text in panel.findall("{*}text")] for panel in drawing.findall("{*}g")]
        self.assertEqual(labels, [["a & b", "20", "0"], ["c", "20", "0"]])
