"""Reads and edits MPEG-TS as FFmpeg writes it: the PMT is in one packet on PID 0x1000, and the video is on 0x100."""

NULL_PACKET = b"\x47\x1f\xff\x10".ljust(188, b"\xff")


def packets(stream):
    return [stream[start : start + 188] for start in range(0, len(stream) - 187, 188)]


def pid(packet):
    return (packet[1] & 31) << 8 | packet[2]


def clock(packet):
    """The packet's PCR in ticks of 90 kHz, or None."""
    has_clock = packet[3] & 32 and packet[4] and packet[5] & 16
    return int.from_bytes(packet[6:11], "big") >> 7 if has_clock else None


def clock_fraction(packet):
    """The extension of the packet's PCR, as a fraction of a tick of 90 kHz."""
    return ((packet[10] & 1) << 8 | packet[11]) / 300


def payload(packet):
    return packet[5 + packet[4] :] if packet[3] & 32 else packet[4:]


def section(packet):
    """The section that lies wholly in `packet`, without its checksum."""
    data = payload(packet)[1:]
    # The section's length counts from its fourth byte, and includes a checksum of four.
    return data[: data[2] - 1]


def stream_types(packet):
    """The stream type of each PID in a PMT."""
    table = section(packet)
    types = {}
    start = 12 + table[11]
    while start < len(table):
        types[pid(table[start:])] = table[start]
        start += 5 + table[start + 4]
    return types


def listed_pids(packet):
    """The PIDs of the tracks in a PMT, or None for another packet."""
    return list(stream_types(packet)) if pid(packet) == 0x1000 and packet[1] & 64 else None


def decoding_time(packet):
    """The DTS, or else the PTS, of the PES packet that begins here, or None."""
    pes = payload(packet)
    if not (packet[1] & 64 and pes[:3] == b"\0\0\1" and len(pes) >= 19 and pes[7] & 128):
        return None
    field = pes[14:19] if pes[7] & 64 else pes[9:14]
    return (field[0] & 14) << 29 | field[1] << 22 | field[2] >> 1 << 15 | field[3] << 7 | field[4] >> 1


def plain(data, container):
    """The stream without the four bytes that M2TS has before each packet."""
    size = 192 if container == "m2ts" else 188
    return b"".join(data[end - 188 : end] for end in range(size, len(data) + 1, size))


def step(earlier, later):
    return (later - earlier + (1 << 32)) % (1 << 33) - (1 << 32)


def checksum(table):
    value = 0xFFFFFFFF
    for byte in table:
        value ^= byte << 24
        for _ in range(8):
            value = (value << 1 ^ (0x04C11DB7 if value >> 31 else 0)) & 0xFFFFFFFF
    return value.to_bytes(4, "big")


def add_private_data(stream):
    """Adds a PID of type 6 without descriptors, with a small PES packet after every fifth PMT."""
    result = []
    table_count = 0
    for packet in packets(stream):
        if pid(packet) == 0x1000:
            table = bytearray(section(packet) + b"\x06\xe2\x00\xf0\x00")
            table[2] += 5
            packet = (packet[:5] + table + checksum(table)).ljust(188, b"\xff")
            if table_count % 5 == 0:
                header = bytes([0x47, 0x42, 0, 0x10 | table_count // 5 % 16])
                packet += (header + b"\0\0\1\xbd\0\xb2\x80\0\0").ljust(188, b"\x55")
            table_count += 1
        result.append(packet)
    return b"".join(result)


def delay_sound(stream, seconds):
    """Moves the audio packets `seconds` back in the stream. Their timestamps stay."""
    first = next(reference for reference in map(clock, packets(stream)) if reference is not None)
    now = 0
    timed = []
    for packet in packets(stream):
        if (reference := clock(packet)) is not None:
            now = step(first, reference) / 90000
        timed.append((max(0, now + seconds * (0x100 < pid(packet) < 0x110)), packet))
    return b"".join(packet for _, packet in sorted(timed, key=lambda entry: entry[0]))
