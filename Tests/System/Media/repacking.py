"""Repacks MPEG-TS of one program with the habits of other writers. No picture, sound or timestamp changes."""

import dataclasses
import random
import re
import statistics

import transport

MPEG2, MPEG4, H264, HEVC = 0x02, 0x10, 0x1B, 0x24
VIDEO_TYPES = (0x01, MPEG2, MPEG4, H264, HEVC)
# The frames of these have sync words, so they need not be aligned with PES packets: MPEG audio, AAC, AC-3 and E-AC-3.
FRAMED_AUDIO_TYPES = (0x03, 0x04, 0x0F, 0x81, 0x87)
DELIMITERS = {H264: rb"^\x00+\x01\x09.", HEVC: rb"^\x00+\x01\x46.."}
# The first start code of a picture's own data, and the header of user data, which may stand before it.
SLICES = {H264: rb"[\x05\x25\x45\x65\x01\x21\x41\x61]", HEVC: rb"[\x00-\x3f]", MPEG2: rb"\x01", MPEG4: rb"\xb6"}
USER_DATA = {H264: b"\x06\x05", HEVC: b"\x4e\x01\x05", MPEG2: b"\xb2", MPEG4: b"\xb2"}
ABSENT_PROGRAM = 999
ABSENT_MAP_PID = 0x1F00
# A PES packet must be whole when its first frame is due.
LONGEST_JOINED_SECONDS = 0.5


@dataclasses.dataclass
class Habits:
    """How a writer packs frames. Intervals are in seconds."""

    # The share of the packets that have stuffing although their PES packet goes on.
    stuffing: float = 0
    # "stated", "zero" or "overflowed".
    lengths: str = ""
    # Several frames in a PES packet are "joined", and one frame in several is "split". One that is "straddled" ends in the
    # PES packet of the next.
    grouping: str = ""
    lacks_delimiters: bool = False
    lacks_keyframe_flags: bool = False
    clock_interval: float = 0
    table_interval: float = 0
    # The PAT first lists a program that never comes, which is "mapped" by a PMT or "unmapped".
    absent_program: str = ""
    # The stream begins at a packet after this share of what comes before its last keyframes.
    start: float = 0

    def __str__(self):
        return " ".join(f"{name}={value}" for name, value in vars(self).items() if value)


def choose(chance):
    return Habits(
        stuffing=chance.choice([0, 0, 0.003, 0.02, 0.3]),
        lengths=chance.choice(["", "stated", "zero", "overflowed"]),
        grouping=chance.choice(["", "", "", "joined", "split", "straddled"]),
        lacks_delimiters=chance.random() < 0.3,
        lacks_keyframe_flags=chance.random() < 0.3,
        clock_interval=chance.choice([0, 0, 0.3, 0.8]),
        table_interval=chance.choice([0, 0, 1, 3]),
        absent_program=chance.choice(["", "", "", "", "mapped", "unmapped"]),
        start=chance.choice([0, chance.random()]),
    )


@dataclasses.dataclass
class Unit:
    """A PES packet. `slots` are the numbers of the packets that carried it, and `parts` what is sent in their place."""

    stream_type: int
    is_keyframe: bool
    slots: list[int] = dataclasses.field(default_factory=list)
    header: bytes = b""
    payload: bytes = b""
    time: int | None = None
    parts: list[bytes] = dataclasses.field(default_factory=list)

    @property
    def is_video(self):
        return self.stream_type in VIDEO_TYPES


def read_units(packets):
    """The PID of the PMT, and the PES packets of video and audio by PID."""
    map_pid = None
    types = {}
    units = {}
    for slot, packet in enumerate(packets):
        pid = transport.pid(packet)
        payload = transport.payload(packet) if packet[3] & 16 else b""
        if pid == 0:
            map_pid = transport.pid(payload[10:])
        elif pid == map_pid:
            types = transport.stream_types(packet)
        elif payload and packet[1] & 64 and types.get(pid) in VIDEO_TYPES + FRAMED_AUDIO_TYPES:
            is_keyframe = bool(packet[3] & 32 and packet[4] and packet[5] & 64)
            units.setdefault(pid, []).append(Unit(types[pid], is_keyframe, time=transport.decoding_time(packet)))
        if payload and pid in units:
            units[pid][-1].slots.append(slot)
            units[pid][-1].payload += payload
    for unit in (unit for track in units.values() for unit in track):
        unit.header, unit.payload = unit.payload[: 9 + unit.payload[8]], unit.payload[9 + unit.payload[8] :]
    return map_pid, units


def enlarge(unit):
    """Puts 64 KiB of user data before the picture, so that the length of its PES packet overflows."""
    if unit.stream_type in SLICES and (found := re.search(rb"\x00\x00\x01" + SLICES[unit.stream_type], unit.payload)):
        count = 258
        # An SEI message has its size first, and a stop bit last.
        data = b"\0\0\1" + USER_DATA[unit.stream_type] + b"\xff" * count + b"\1" + b"u" * (255 * count + 1) + b"\x80"
        unit.payload = unit.payload[: found.start()] + data + unit.payload[found.start() :]


def regroup(units, grouping, chance):
    """Moves frames and parts of frames between the PES packets of one track, where its times are regular."""
    if any(unit.time is None for unit in units) or len(units) < 2:
        return units
    steps = [transport.step(earlier.time, later.time) for earlier, later in zip(units, units[1:], strict=False)]
    usual = statistics.median_low(steps)
    is_regular = [abs(step - usual) <= 100 for step in steps]
    # Without its timestamp, a picture's time is known only at a constant rate, and by an order that MPEG-4 does not state.
    if grouping == "joined" and units[0].is_video and (not all(is_regular) or units[0].stream_type == MPEG4):
        return units
    result = units[:1]
    for unit, is_next in zip(units[1:], is_regular, strict=True):
        last = result[-1]
        if is_next and grouping == "straddled" and len(last.payload) > 40:
            count = chance.randrange(1, 20)
            # A silent frame of AAC is shorter than that. Its start must stay, or it would take the next timestamp.
            if (start := last.payload[-20:].rfind(b"\xff\xf1")) >= 0:
                count = min(count, 19 - start)
            last.payload, unit.payload = last.payload[:-count], last.payload[-count:] + unit.payload
        seconds = (transport.step(last.time, unit.time) + usual) / 90000
        is_free = not (unit.is_video and unit.is_keyframe) and seconds <= LONGEST_JOINED_SECONDS
        if is_next and grouping == "joined" and is_free and len(last.payload) < 8000 and chance.random() < 0.5:
            last.payload += unit.payload
            last.slots += unit.slots
        else:
            result.append(unit)
    return result


def pack(unit, habits, chance):
    """Makes the PES packets of `unit`."""
    cuts = [0, len(unit.payload)]
    if habits.grouping == "split" and len(unit.payload) > 100 and chance.random() < 0.3:
        cuts[1:1] = sorted(chance.sample(range(64, len(unit.payload)), chance.choice([1, 2])))
    for start, end in zip(cuts, cuts[1:], strict=False):
        body = (b"\x80\0\0" if start else unit.header[6:]) + unit.payload[start:end]
        is_stated = {"": unit.header[4:6] != b"\0\0", "zero": False}.get(habits.lengths, True)
        length = len(body) if is_stated and (len(body) < 65536 or habits.lengths == "overflowed") else 0
        unit.parts.append(unit.header[:4] + (length % 65536).to_bytes(2, "big") + body)


class Writer:
    """Writes the packets of one PID."""

    def __init__(self, pid):
        self.pid = pid
        self.counter = 15

    def packet(self, payload, is_start=False, field=b""):
        """A packet whose adaptation `field`, from its flags on, is filled up with stuffing."""
        self.counter = (self.counter + bool(payload)) % 16
        length = 183 - len(payload)
        adaptation = b"" if length < 0 else bytes([length]) + (field or b"\0").ljust(length, b"\xff")[:length]
        control = 32 * bool(adaptation) | 16 * bool(payload) | self.counter
        return bytes([0x47, 64 * is_start | self.pid >> 8, self.pid & 255, control]) + adaptation + payload

    def section(self, section):
        body = section[:1] + (0xB000 | len(section) + 1).to_bytes(2, "big") + section[3:]
        return self.packet((b"\0" + body + transport.checksum(body)).ljust(184, b"\xff"), is_start=True)


class Repacker:
    """Puts new packets in the places of the old ones, so that the tracks stay interleaved as they were."""

    def __init__(self, stream, habits, chance):
        self.packets = transport.packets(stream)
        self.habits = habits
        self.chance = chance
        self.map_pid, tracks = read_units(self.packets)
        video = next((track for track in tracks.values() if track[0].is_video), [])
        # The number of each keyframe in the order of decoding, and its first packet.
        self.keyframes = [(number, unit.slots[0]) for number, unit in enumerate(video) if unit.is_keyframe]
        self.picture_count = len(video)
        self.writers = {pid: Writer(pid) for pid in [*tracks, 0, self.map_pid, ABSENT_MAP_PID]}
        self.units = {}
        self.offsets = dict.fromkeys(tracks, 0)
        self.now = None
        self.last_sent = {}
        self.last_map = b""
        keyframes = [unit for unit in video if unit.is_keyframe]
        for unit in chance.sample(keyframes, min(2, len(keyframes))) if habits.lengths == "overflowed" else []:
            enlarge(unit)
        for unit in video if habits.lacks_delimiters else []:
            unit.payload = re.sub(DELIMITERS.get(unit.stream_type, b"^"), b"", unit.payload, flags=re.DOTALL)
        for unit in (unit for track in tracks.values() for unit in regroup(track, habits.grouping, chance)):
            pack(unit, habits, chance)
            self.units |= dict.fromkeys(unit.slots, unit)

    def is_due(self, name, interval):
        """True if `interval` has passed on the stream's clock since this was last true for `name`."""
        last = self.last_sent.get(name)
        if last is not None and 0 <= transport.step(last, self.now) < interval * 90000:
            return False
        self.last_sent[name] = self.now
        return True

    def tables(self, packet):
        pid = transport.pid(packet)
        section = transport.section(packet)
        is_new = pid != 0 and section != self.last_map
        if pid != 0:
            self.last_map = section
        if not self.is_due(pid, self.habits.table_interval) and not is_new:
            return []
        if pid != 0 or not self.habits.absent_program:
            return [self.writers[pid].section(section)]
        number = ABSENT_PROGRAM.to_bytes(2, "big")
        entry = number + (0xE000 | ABSENT_MAP_PID).to_bytes(2, "big")
        result = [self.writers[0].section(section[:8] + entry + section[8:])]
        if self.habits.absent_program == "mapped":
            # H.264 with the PCR on PID 0x1F01.
            absent = b"\2\0\0" + number + b"\xc1\0\0\xff\x01\xf0\0" + b"\x1b\xff\x01\xf0\0"
            result.append(self.writers[ABSENT_MAP_PID].section(absent))
        return result

    def frames(self, slot, packet):
        """The share of a PES packet that is sent in place of `packet`."""
        pid = transport.pid(packet)
        field = b""
        if transport.clock(packet) is not None and (self.is_due("PCR", self.habits.clock_interval) or packet[5] & 128):
            field = bytes([packet[5] & 0x90]) + packet[6:12]
        unit = self.units.get(slot)
        result = []
        if unit:
            if slot == unit.slots[0] and unit.is_keyframe and not self.habits.lacks_keyframe_flags:
                field = bytes([(field or b"\0")[0] | 64]) + field[1:]
            left = sum(map(len, unit.parts)) - self.offsets[pid]
            slot_count = sum(later >= slot for later in unit.slots)
            goal = left - -(-left // slot_count)
            while left > goal:
                size = 183 - len(field) if field else 184
                if self.chance.random() < self.habits.stuffing:
                    size = self.chance.randrange(1, size)
                offset = self.offsets[pid]
                payload = unit.parts[0][offset : offset + size]
                result.append(self.writers[pid].packet(payload, offset == 0, field))
                field = b""
                left -= len(payload)
                self.offsets[pid] = (offset + len(payload)) % len(unit.parts[0])
                del unit.parts[: self.offsets[pid] == 0]
        return result + ([self.writers[pid].packet(b"", field=field)] if field else [])

    def run(self):
        """Returns the new stream, and how many pictures come before its first keyframe in the order of decoding."""
        # The stream keeps a third of its pictures, or of its sound.
        usable = [slot for number, slot in self.keyframes if number <= self.picture_count * 2 // 3]
        first = int(self.habits.start * (usable[-1] if usable else 0 if self.picture_count else len(self.packets) // 3))
        result = []
        for slot, packet in enumerate(self.packets):
            if (reference := transport.clock(packet)) is not None:
                self.now = reference
            if slot == first:
                result = []
            if transport.pid(packet) in (0, self.map_pid):
                result += self.tables(packet)
            elif transport.pid(packet) in self.offsets:
                result += self.frames(slot, packet)
            else:
                result.append(packet)
        return b"".join(result), next((number for number, slot in self.keyframes if slot >= first), 0)


def without_absent_program(stream):
    """FFmpeg cannot decode all streams of a file in which one never comes."""
    return b"".join(packet for packet in transport.packets(stream) if transport.pid(packet) != ABSENT_MAP_PID)


def repack(stream, habits, seed):
    return Repacker(stream, habits, random.Random(seed)).run()
