"""Analyses what has arrived. An index is the file that c/receive.c writes with -x."""
import array
import statistics
from collections.abc import Iterator, Sequence
from pathlib import Path

from .media import PACKET_SIZE

# The median and the 99th percentile, in milliseconds.
Percentiles = tuple[float | None, float | None]


def percentile(values: Sequence[float], share: float) -> float:
    """The value that this share of the values, from 0 to 1, lies below; 0 without values."""
    return sorted(values)[min(len(values) - 1, int(len(values) * share))] if values else 0


def pcr_jitter(recording: str, index: str) -> Percentiles:
    """How far clock references arrive from their schedule, without the median offset and the first second."""
    references = list(_clock_references(recording, index))
    offsets = [arrival - value for arrival, value in references if arrival - references[0][0] > 1_000_000_000]
    if len(offsets) < 20:
        return None, None
    median = statistics.median(offsets)
    errors = [abs(offset - median) / 1e6 for offset in offsets]
    return percentile(errors, 0.5), percentile(errors, 0.99)


def transit_delay(index_before: str, index_after: str) -> Percentiles:
    """How long datagrams take from one receiver to another; unknown unless both have equally many."""
    before = read_index(index_before)
    after = read_index(index_after)
    if not before or len(before) != len(after):
        return None, None
    delays = [(end - start) / 1e6 for (start, _), (end, _) in zip(before, after, strict=True)]
    return percentile(delays, 0.5), percentile(delays, 0.99)


def compare_recording(sent: bytes, recording: str) -> str:
    """Says in a few words whether the recording is what was sent."""
    try:
        received = Path(recording).read_bytes()
    except OSError:
        return "nothing"
    if received == sent:
        return "exact"
    excess = len(received) - len(sent)
    if abs(excess) < 4000 and (received.startswith(sent) or sent.startswith(received)):
        return f"exact, tail {excess:+d} B"
    return f"altered, {100 * len(received) / len(sent):.1f} % of the bytes"


def read_index(path: str) -> list[tuple[int, int]]:
    """The arrival time in nanoseconds and the length of each datagram."""
    try:
        fields = array.array("q", Path(path).read_bytes())
    except OSError:
        return []
    return [(arrival, length & 0xFFFFFFFF) for arrival, length in zip(fields[0::2], fields[1::2], strict=False)]


def _clock_references(recording: str, index: str) -> Iterator[tuple[int, float]]:
    """The arrival time and the value, in nanoseconds, of each PCR of the first PID that has one."""
    data = Path(recording).read_bytes()
    offset = 0
    clock_pid = None
    for arrival, length in read_index(index):
        for start in range(offset, min(offset + length, len(data) - PACKET_SIZE + 1), PACKET_SIZE):
            has_pcr = data[start + 3] & 0x20 and data[start + 4] >= 7 and data[start + 5] & 0x10
            if not has_pcr:
                continue
            pid = int.from_bytes(data[start + 1:start + 3]) & 0x1FFF
            if clock_pid is None:
                clock_pid = pid
            if pid == clock_pid:
                field = int.from_bytes(data[start + 6:start + 12])
                ticks = (field >> 15) * 300 + (field & 0x1FF)
                yield arrival, ticks * 1000 / 27
        offset += length
