"""A model of a decoder's buffers: nothing may come late, too early, in a needless burst, or with no space for it.

Bytes arrive evenly between two PCRs (ISO/IEC 13818-1 §2.4.2.2). Times are in seconds, and rates in bytes a second."""

import bisect
import dataclasses
import itertools
import math

import transport

PACKET_SIZE = 188
TICKS_PER_SECOND = 90000
CLOCK_INTERVAL = 0.04
# A DTS is rounded to 90 kHz.
ROUNDING = 2 / TICKS_PER_SECOND
# Without smoothing, a frame leaves so long before it is due.
MUX_DELAY = 0.1
VIDEO_LEAD_LIMIT = 1
AUDIO_LEAD_LIMIT = 0.2
# One frame takes no longer than this, whatever the window: timestamps must come every 700 ms (ETSI TR 101 290 §5.2.2).
FRAME_TIME_LIMIT = 0.68
# The peak is measured over this time. It may exceed the lower bound by a factor, and by packets for PCRs and tables.
PEAK_SPAN = 0.1
PEAK_FACTOR = 1.3
SPARE_PACKET_COUNT = 6
# The bytes that a decoder holds of MPEG audio and stereo AAC, of other AAC, of AC-3 and of DTS; and those in front of
# the buffer that MPEG-2 video states (ISO/IEC 13818-1 §2.4.2.3, ETSI TS 101 154 §4.1.8.20).
AUDIO_BUFFERS = {"stereo": 3584, "surround": 8976, "ac3": 5696, "dts": 9088}
MULTIPLEX_BUFFER = 10000
# The share of the time for which a buffer may hold more: the packets between two PCRs are only about evenly spread.
OVERFLOW_LIMIT = 0.03
# ETSI EN 300 743 §7.1.
SUBTITLE_START = b"\x20\x00\x0f"


@dataclasses.dataclass
class Frame:
    """A PES packet with a timestamp. `first` and `last` are indexes of TS packets, and `size` counts whole ones."""

    is_video: bool
    due: float
    first: int
    last: int = 0
    size: int = 0
    # The index of each packet, with the size of its payload; and the size of the decoder's buffer, if the frame shows it.
    pieces: list[tuple[int, int]] = dataclasses.field(default_factory=list)
    buffer_size: int | None = None
    is_subtitle: bool = False


def buffer_size(pes):
    data = pes[9 + pes[8] :].ljust(12, b"\0")
    if pes[3] >> 4 == 14:
        fields = int.from_bytes(data[8:12], "big")
        is_stated = data.startswith(b"\0\0\1\xb3") and fields >> 14 != 0x3FFFF
        return (fields >> 3 & 1023) * 2048 + MULTIPLEX_BUFFER if is_stated else None
    if data[0] == 255 and data[1] >= 224:
        is_surround = data[1] & 6 == 0 and int.from_bytes(data[2:4], "big") >> 6 & 7 not in (1, 2)
        return AUDIO_BUFFERS["surround" if is_surround else "stereo"]
    return AUDIO_BUFFERS.get({b"\x0b\x77": "ac3", b"\x7f\xfe": "dts"}.get(data[:2]))


class Arrivals:
    """When the frames of a transport stream arrive. The sweep has no timed data but DVB subtitles."""

    def __init__(self, stream):
        # The packet's index and the time of each PCR.
        self.clock_indexes = []
        self.clock_times = []
        # The frames of each PID.
        self.tracks = {}
        # The indexes of the PMTs that change the list of tracks.
        self.changes = []
        self.origin = None
        listed = None
        for index, packet in enumerate(transport.packets(stream)):
            if (base := transport.clock(packet)) is not None:
                self.clock_indexes.append(index)
                self.clock_times.append(self.seconds(base) + transport.clock_fraction(packet) / TICKS_PER_SECOND)
            if (pids := transport.listed_pids(packet)) is not None:
                if listed not in (None, pids):
                    self.changes.append(index)
                listed = pids
            self.add_to_frame(index, packet)

    def seconds(self, ticks):
        """The time since the stream's first timestamp, also across a wrap of the clock."""
        if self.origin is None:
            self.origin = ticks
        return transport.step(self.origin, ticks) / TICKS_PER_SECOND

    def add_to_frame(self, index, packet):
        pid = transport.pid(packet)
        payload = transport.payload(packet)
        if (due := transport.decoding_time(packet)) is not None:
            self.tracks.setdefault(pid, []).append(Frame(payload[3] >> 4 == 14, self.seconds(due), index))
            self.tracks[pid][-1].buffer_size = buffer_size(payload)
            self.tracks[pid][-1].is_subtitle = payload[3] == 0xBD and payload[9 + payload[8] :].startswith(SUBTITLE_START)
        if payload and pid in self.tracks:
            self.tracks[pid][-1].last = index
            self.tracks[pid][-1].size += PACKET_SIZE
            self.tracks[pid][-1].pieces.append((index, len(payload)))

    def frames(self, is_video, is_subtitle=False):
        frames = itertools.chain(*self.tracks.values())
        return [frame for frame in frames if (frame.is_video, frame.is_subtitle) == (is_video, is_subtitle)]

    def time(self, index, tail=0):
        """When the packet at `index` begins. Those after the last PCR are taken to come `tail` after it."""
        after = bisect.bisect(self.clock_indexes, index)
        if after == 0:
            return self.clock_times[0]
        if after == len(self.clock_indexes):
            return self.clock_times[-1] + tail * (index > self.clock_indexes[-1])
        first, last = self.clock_indexes[after - 1 : after + 1]
        start, end = self.clock_times[after - 1 : after + 1]
        return start + (end - start) * (index - first) / (last - first)

    def delays(self, is_video, is_subtitle=False):
        """By how much each late frame is late."""
        delays = [self.time(frame.last + 1) - frame.due for frame in self.frames(is_video, is_subtitle)]
        return [delay for delay in delays if delay > ROUNDING]

    def longest_lead(self, is_video):
        return max((frame.due - self.time(frame.first, CLOCK_INTERVAL) for frame in self.frames(is_video)), default=0)

    def peak(self):
        """The highest rate between two PCRs that are PEAK_SPAN apart, and its time.

        No frame can be sent ahead of a change of the tracks, so the time around one does not count."""
        changes = [self.time(index) for index in self.changes]
        rates = [(0, 0)]
        for first, start in zip(self.clock_indexes, self.clock_times, strict=True):
            after = bisect.bisect_left(self.clock_times, start + PEAK_SPAN - ROUNDING)
            if after < len(self.clock_times) and all(abs(start - change) > VIDEO_LEAD_LIMIT for change in changes):
                size = (self.clock_indexes[after] - first) * PACKET_SIZE
                rates.append((size / (self.clock_times[after] - start), start - self.clock_times[0]))
        return max(rates)


def lowest_peak(frames, window):
    """No schedule of one track's `frames` has a lower peak: each run of them has its own duration and one window."""
    peak = max(frame.size for frame in frames) / min(window, FRAME_TIME_LIMIT)
    for start, first in enumerate(frames):
        size = 0
        for last in frames[start:]:
            size += last.size
            peak = max(peak, size / (max(0, last.due - first.due) + window))
    return peak


@dataclasses.dataclass
class Limits:
    """What a stream must keep to."""

    # The smoothing window of a file. A live source has only the limit of a second.
    window: float = math.inf
    is_remuxed: bool = True
    # MPEG-TS keeps the lead that its video has, and its own PCRs if it has no video.
    given_lead: float = 0
    keeps_clock: bool = False
    may_video_be_late: bool = False
    may_audio_be_late: bool = False


def faults(stream, limits):
    """Sentences on what is wrong with the timing of `stream`."""
    arrivals = Arrivals(stream)
    steps = [later - earlier for earlier, later in itertools.pairwise(arrivals.clock_times)]
    if not steps:
        yield "it has fewer than two PCRs"
        return
    if min(steps) <= 0:
        yield f"the PCR does not rise {sum(step <= 0 for step in steps)} times"
        return
    if max(steps) > CLOCK_INTERVAL + ROUNDING and not limits.keeps_clock:
        yield f"PCRs are up to {1000 * max(steps):.1f} ms apart"
    video_lead = min(max(limits.window + MUX_DELAY, limits.given_lead), VIDEO_LEAD_LIMIT)
    audio_lead = AUDIO_LEAD_LIMIT if limits.is_remuxed else math.inf
    kinds = [("video", video_lead, limits.may_video_be_late), ("audio", audio_lead, limits.may_audio_be_late)]
    for kind, lead_limit, may_be_late in kinds:
        if (delays := arrivals.delays(kind == "video")) and not may_be_late:
            yield f"{len(delays)} PES packets of {kind} are late, by up to {1000 * max(delays):.1f} ms"
        if (lead := arrivals.longest_lead(kind == "video")) > lead_limit + CLOCK_INTERVAL + ROUNDING:
            yield f"{kind} is too early: it leads by {1000 * lead:.0f} ms, and the limit is {1000 * lead_limit:.0f} ms"
    if (delays := arrivals.delays(is_video=False, is_subtitle=True)) and not limits.may_video_be_late:
        yield f"{len(delays)} subtitles are late, by up to {1000 * max(delays):.1f} ms"
    # A live source's frames cannot wait, and a PES packet of another muxer may be larger than any buffer.
    if limits.is_remuxed and limits.window < math.inf:
        yield from overflows(arrivals)
    # Only video is smoothed.
    if limits.is_remuxed and 0 < limits.window < math.inf and arrivals.frames(is_video=True):
        yield from burst_faults(arrivals, limits.window)


def overflows(arrivals):
    """Sentences on the tracks whose frames do not fit their decoder's buffer."""
    for pid, frames in arrivals.tracks.items():
        size = max((frame.buffer_size or 0 for frame in frames), default=0)
        changes = [(arrivals.time(index), count) for frame in frames for index, count in frame.pieces]
        changes += [(frame.due, -sum(count for _, count in frame.pieces)) for frame in frames]
        changes.sort()
        levels = list(itertools.accumulate(count for _, count in changes))
        spans = zip(levels, itertools.pairwise(time for time, _ in changes), strict=False)
        overflow = sum(end - start for level, (start, end) in spans if level > size)
        if size and overflow > OVERFLOW_LIMIT * (changes[-1][0] - changes[0][0]):
            yield f"PID {pid:#x} has up to {max(levels)} bytes in a buffer of {size}, which overflows for {overflow:.2f} s"


def burst_faults(arrivals, window):
    audio_window = AUDIO_LEAD_LIMIT - MUX_DELAY
    bound = sum(
        lowest_peak(track, window if track[0].is_video or track[0].is_subtitle else audio_window)
        for track in arrivals.tracks.values()
    )
    peak, time = arrivals.peak()
    if peak > PEAK_FACTOR * bound + SPARE_PACKET_COUNT * PACKET_SIZE / PEAK_SPAN:
        yield f"it has a burst of {peak / 125:.0f} kbit/s after {time:.2f} s, but its frames need {bound / 125:.0f} kbit/s"
