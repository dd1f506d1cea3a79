"""Reads the timing of a captured transport stream with one programme and one video track. Times are in seconds."""
import statistics
from bisect import bisect_left, bisect_right
from dataclasses import dataclass
from itertools import accumulate

from burst_optimum import Span
from burst_rates import Arrivals
from harness.media import PACKET_SIZE

TICKS = 90_000
TIMESTAMP_RANGE = 1 << 33
# How early audio and tables may be in the optimum. A path of finite slope needs some slack.
OTHER_LEAD = 0.001
JOIN_COUNT = 1000


@dataclass
class Frame:
    """A video PES packet. `packets` has the numbers of its TS packets."""

    decoding_time: float
    presentation_time: float
    is_keyframe: bool
    packets: list[int]


class Capture:
    """What one sender has sent. Packets are known by their number in the stream."""

    def __init__(self, stream: bytes, arrivals: Arrivals) -> None:
        self.arrivals = arrivals
        self.frames: list[Frame] = []
        self._packet_arrivals = [time for time, size in arrivals for _ in range(size // PACKET_SIZE)]
        self._pats: list[int] = []
        self._pmts: list[int] = []
        self._pcr_packets: list[int] = []
        self._pcr_values: list[float] = []
        self._video_pid: int | None = None
        self._first_timestamp: int | None = None
        for number in range(len(self._packet_arrivals)):
            self._read(number, stream[number * PACKET_SIZE:(number + 1) * PACKET_SIZE])

    @property
    def has_video(self) -> bool:
        """True if it has the frames and the clock references that the other methods need."""
        return len(self.frames) > 1 and len(self._pcr_packets) > 1

    @property
    def duration(self) -> float:
        """How long the video plays."""
        span = self.frames[-1].decoding_time - self.frames[0].decoding_time
        return span * len(self.frames) / (len(self.frames) - 1)

    def clock_at(self, packet: int) -> float:
        """The stream's clock at a packet, interpolated between the nearest two PCRs."""
        after = min(max(bisect_right(self._pcr_packets, packet), 1), len(self._pcr_packets) - 1)
        first, last = self._pcr_packets[after - 1:after + 1]
        start, end = self._pcr_values[after - 1:after + 1]
        return start + (end - start) * (packet - first) / (last - first)

    def scheduled_arrivals(self) -> Arrivals:
        """The datagrams at the times that the stream's clock gives their last packets. No delay of the host is in these."""
        sizes = [size for _, size in self.arrivals]
        return [(self.clock_at(end // PACKET_SIZE - 1), size) for end, size in zip(accumulate(sizes), sizes, strict=True)]

    def spans(self, window: float) -> list[Span]:
        """When each packet may leave: video in the window before its frame's deadline, and the rest at its own time.

        A deadline lies before the DTS by as much as the frames of this capture usually do.
        """
        margin = statistics.median(frame.decoding_time - self.clock_at(frame.packets[-1]) for frame in self.frames)
        times = map(self.clock_at, range(len(self._packet_arrivals)))
        spans = [(time - OTHER_LEAD, time) for time in times]
        for frame in self.frames:
            deadline = frame.decoding_time - margin
            for packet in frame.packets:
                spans[packet] = (deadline - window, deadline)
        return spans

    def join_delays(self) -> list[tuple[float, float]]:
        """For evenly spread joins, how long it takes until a keyframe is whole, and until it is shown.

        A player needs a PAT, then a PMT, then the start of a keyframe. It shows the picture at its PTS by the PCR.
        The joins lie between the first keyframe and the last.
        """
        keyframes = [frame for frame in self.frames if frame.is_keyframe]
        if len(keyframes) < 2:
            return []
        starts = [frame.packets[0] for frame in keyframes]
        offset = statistics.median(self._packet_arrivals[packet] - value
                                   for packet, value in zip(self._pcr_packets, self._pcr_values, strict=True))
        first = self._packet_arrivals[starts[0]]
        last = self._packet_arrivals[starts[-1]]
        delays = []
        for number in range(JOIN_COUNT):
            join = first + (last - first) * (number + 0.5) / JOIN_COUNT
            packet = bisect_left(self._packet_arrivals, join)
            for needed in (self._pats, self._pmts, starts):
                index = bisect_left(needed, packet)
                if index == len(needed):
                    break
                packet = needed[index]
            else:
                whole = self._packet_arrivals[keyframes[index].packets[-1]]
                shown = max(whole, keyframes[index].presentation_time + offset)
                delays.append((whole - join, shown - join))
        return delays

    def _read(self, number: int, packet: bytes) -> None:
        """Notes what a packet holds."""
        pid = int.from_bytes(packet[1:3]) & 0x1FFF
        has_adaptation = packet[3] & 0x20
        flags = packet[5] if has_adaptation and packet[4] else 0
        payload = packet[5 + packet[4]:] if has_adaptation else packet[4:]
        if flags & 0x10:
            self._pcr_packets.append(number)
            field = int.from_bytes(packet[6:12])
            self._pcr_values.append(self._seconds(field >> 15) + (field & 0x1FF) / 300 / TICKS)
        if not payload:
            return
        if packet[1] & 0x40:
            if pid == 0:
                self._pats.append(number)
            elif payload.startswith(b"\x00\x02"):
                self._pmts.append(number)
            elif payload.startswith(b"\x00\x00\x01\xe0") and payload[7] & 0x80:
                self._video_pid = pid
                presentation_time = self._seconds(_timestamp(payload[9:14]))
                decoding_time = self._seconds(_timestamp(payload[14:19])) if payload[7] & 0x40 else presentation_time
                self.frames.append(Frame(decoding_time, presentation_time, bool(flags & 0x40), []))
        if pid == self._video_pid:
            self.frames[-1].packets.append(number)

    def _seconds(self, timestamp: int) -> float:
        """The time since the stream's first timestamp, also across a wrap."""
        if self._first_timestamp is None:
            self._first_timestamp = timestamp
        half = TIMESTAMP_RANGE // 2
        return ((timestamp - self._first_timestamp + half) % TIMESTAMP_RANGE - half) / TICKS


def _timestamp(field: bytes) -> int:
    """The value of a PTS or DTS field."""
    return (field[0] & 0x0E) << 29 | int.from_bytes(field[1:3]) >> 1 << 15 | int.from_bytes(field[3:5]) >> 1
