"""What each output must have. A difference is allowed only if the input has its cause and the program has reported it."""

import fractions
import json
import math
import re

import buffer_model
import channel
import decoding
import group
import repacking
import subtitles
import transport
from comparison import Expectation, differences, remove_repetition
from excuses import Excuses
from recipe import TRANSPORT_STREAMS, WINDOWS


class Checks:
    """The checks of one input. Each method yields the name of an output and a sentence for each fault."""

    def __init__(self, program, recipe, path, processes):
        self.program = program
        self.recipe = recipe
        self.path = path
        self.processes = processes
        self.folder = processes.folder
        self.source = decoding.read(path)
        self.all_tracks = list(range(len(recipe.sounds)))
        self.is_late = bool(recipe.late_sound or recipe.late_video or recipe.sound_lag)
        self.excuses = Excuses()
        # What a stream that begins in its middle must have: pictures and sound from these times on.
        self.joined = {}
        # The checksums of the pictures in the group's stream, which outputs that copy the video must keep.
        self.checksums = self.source.checksums

    def faults(self):
        if bool(self.source.pictures) != bool(self.recipe.video) or len(self.source.tracks) != len(self.all_tracks):
            yield "input", "FFmpeg does not find its tracks"
            return
        failed = group.send(self.program, self.recipe, self.path, self.processes)
        stem = "group"
        if not failed:
            yield from self.of_group()
            yield from self.of_recordings(stem)
        if self.recipe.habits and not failed:
            stem = "repacked"
            stream = self.repack()
            failed = group.send_again(self.program, self.recipe, stream, self.processes)
            if not failed and (self.folder / "repacked.ts").read_bytes() != stream:
                yield stem, f"it has not passed bit for bit; the recorder says: {self.processes.log('repacked-ts')!r}"
            if not failed:
                yield from self.of_recordings(stem)
        for name in failed:
            yield name, f"the command has failed: {self.processes.log(name).strip()}"
        if not failed:
            yield from self.of_channel(stem)

    def repack(self):
        habits = self.recipe.habits
        stream, skipped_count = repacking.repack((self.folder / "group.ts").read_bytes(), habits, self.recipe.seed)
        if habits.start and self.source.pictures:
            first = skipped_count + self.open_gop_count * bool(skipped_count)
            start = self.source.pictures[first][1]
            self.joined = {"start": start}
            if any(sound.codec == "mp3" for sound in self.recipe.sounds):
                # The bit reservoir reaches back 511 bytes, so the first frames cannot be decoded.
                self.joined["sound_start"] = start + 0.13
        elif habits.start:
            self.joined = {"start": self.source.tracks[0].beeps[0][0] + habits.start * self.recipe.seconds / 3 + 1}
        return stream

    @property
    def open_gop_count(self):
        return 0 if self.recipe.video == "h264" else self.recipe.b_frames

    def is_excused(self, command, excuse):
        return self.excuses.grant(excuse, self.processes.log(command))

    def compare(self, name, parts, tracks, **allowances):
        shows_hidden = bool(self.recipe.trim) and self.is_excused("group-send", "hidden pictures are shown")
        expected = Expectation(tracks, may_show_hidden=shows_hidden, open_gop_count=self.open_gop_count, **allowances)
        for sentence in differences(parts, self.source, expected):
            yield name, sentence
        if name.endswith(("-mkv", "-mp4")) or name == "HLS":
            yield from self.of_damage(name, parts, allowances.get("start", -math.inf))

    def of_damage(self, name, parts, start):
        """A frame that is cut short may still show its number, which is in its upper half."""
        numbers = [number for number, time in self.source.pictures if time >= start and number in self.checksums]
        for part in parts:
            if damaged := [each for each in numbers if part.checksums.get(each) not in (None, self.checksums[each])]:
                yield name, f"pictures are damaged: {len(damaged)}, from {damaged[0]} on"

    def read(self, name):
        return decoding.read(self.folder / name)

    def given_stream(self):
        return transport.plain(self.path.read_bytes(), self.recipe.container)

    def buffer_limits(self):
        limits = buffer_model.Limits(is_remuxed=self.recipe.container not in TRANSPORT_STREAMS)
        if self.recipe.way in ("file", "http"):
            limits.window = WINDOWS[self.recipe.smoothing]
        if self.recipe.way == "rtmp" and self.is_late and self.is_excused("group-send", "frames of a late track are late"):
            limits.may_video_be_late = True
            limits.may_audio_be_late = True
        if not limits.is_remuxed:
            # The audio of MPEG-TS keeps its own lead, also where that is negative.
            given = buffer_model.Arrivals(self.given_stream())
            limits.may_audio_be_late = bool(given.delays(is_video=False))
            limits.given_lead = given.longest_lead(is_video=True)
            limits.keeps_clock = not self.recipe.video
        return limits

    def of_group(self):
        stream = (self.folder / "group.ts").read_bytes()
        if self.recipe.container in TRANSPORT_STREAMS and self.recipe.smoothing in ("", "0"):
            if stream != self.given_stream():
                yield "group", f"MPEG-TS has not passed bit for bit; the recorder says: {self.processes.log('group-ts')!r}"
            return
        reading = self.read("group.ts")
        self.checksums = reading.checksums
        yield from self.compare("group", [reading], self.all_tracks, has_languages=True)
        yield from self.of_subtitles("group", self.folder / "group.ts", reading)
        for sentence in buffer_model.faults(stream, self.buffer_limits()):
            yield "group", sentence
        health = json.loads((self.folder / "group.json").read_text().splitlines()[-1])["health"]
        has_gap = self.recipe.video_pause or self.recipe.sound_pause or self.recipe.late_sound or self.recipe.late_video
        excused = ["pts", "pid"] if has_gap else []
        if self.recipe.container in TRANSPORT_STREAMS and self.recipe.sound_lag > 0:
            # The input itself ends with audio alone, without tables or pictures.
            excused += ["pat", "pmt", "pts"]
        if self.recipe.container in TRANSPORT_STREAMS and self.recipe.late_video:
            # The input has no PCR before its video, and smoothing begins only then.
            excused.append("pcrRepetition")
        if self.buffer_limits().keeps_clock:
            # Without video, MPEG-TS keeps its own PCRs, and so their intervals.
            excused.append("pcrRepetition")
        if errors := [key for key, count in health.items() if count and key not in excused]:
            yield "group", f"it has health errors: {errors}"

    def of_subtitles(self, name, path, reading):
        if self.recipe.subtitle_count or self.recipe.subtitle_file:
            tracks = subtitles.cues(self.recipe, self.path)
            times = dict(self.source.pictures)
            for sentence in subtitles.faults(path, reading.pictures, times, tracks, bool(self.recipe.video_pause)):
                yield name, sentence

    def of_recordings(self, stem):
        for ending in group.CONTAINERS[1:]:
            name = f"{stem}-{ending}"
            paths = sorted(self.folder.glob(f"{stem}*.{ending}"), key=lambda path: path.stem)
            restarts = self.is_late and self.is_excused(name, "a recording restarts for a late track")
            parts = [decoding.read(path) for path in paths]
            if self.is_excused(name, "a recording moves its first keyframe"):
                self.restore_first_time(next(part.pictures for part in parts if part.pictures))
            yield from self.compare(name, parts, self.all_tracks, has_languages=True, may_restart=restarts, **self.joined)
            if name == "group-mkv" and len(parts) == 1:
                yield from self.of_subtitles(name, paths[0], parts[0])
            videos = [path for path, part in zip(paths, parts, strict=True) if part.pictures]
            if not all(map(decoding.begins_with_keyframe, videos)):
                yield name, "it begins with a picture that cannot be decoded"

    def restore_first_time(self, pictures):
        times = dict(self.source.pictures)
        (first, _), (second, time) = pictures[:2]
        pictures[0] = (first, time - times[second] + times[first])

    def of_channel(self, stem):
        runs = channel.play(self.program, (self.folder / f"{stem}.ts").read_bytes(), self.processes)
        main = self.all_tracks[self.recipe.main_sound :][:1]
        times = [time for _, time in self.source.pictures]
        # A viewer begins with the first picture. The last one that is decoded, which B-frames may be shown after, is left
        # out of the page if it fills its last TS packet, since it cannot be told from a frame that is cut short.
        live = {"start": times[0], "end": times[-2 - self.recipe.b_frames]} if times else {}
        live |= self.joined
        # An audio encoder starts again at a change of the tracks. Smoothed video is ahead, so that may be within a beep.
        has_change = self.is_late or self.is_excused("serve", "a push has paused its video")
        cut_count = int(has_change and self.is_excused("serve", "a push restarts its audio encoder"))
        yield from self.compare("RTMP", [self.read("rtmp.flv")], main, cut_count=cut_count, **live)
        if self.is_late and self.is_excused("serve", "late audio waits for a keyframe"):
            live["sound_start"] = self.source.tracks[0].beeps[0][0] + max(0, self.recipe.sound_lag) + self.longest_gop + 1
        yield from self.of_hls(main, live)
        is_ended = self.is_late and self.is_excused("serve", "stream.mp4 ends for a late track")
        allowances = live | {"may_lose_at_restart": is_ended}
        if self.recipe.is_variable and self.recipe.video_pause:
            # The last picture before a pause is whole only after it, when a fragment has ended with a guessed duration.
            allowances["picture_tolerance"] = 2 / float(fractions.Fraction(self.recipe.frame_rate))
        yield from self.compare("stream.mp4", [self.read("stream.mp4")], main, **allowances)
        yield from self.of_browser_feed(runs, main, live)
        if times:
            yield from self.of_rendition(main, live)

    @property
    def is_smoothed_stream(self):
        """Smoothing lets the video of MPEG-TS fall behind its audio, by up to a second."""
        return self.recipe.container in TRANSPORT_STREAMS and self.recipe.smoothing not in ("", "0")

    @property
    def has_late_first_picture(self):
        """Its end shows only at the next picture, if its PES packet states no length. Audio that is ahead comes first."""
        is_open = self.recipe.container in TRANSPORT_STREAMS and self.recipe.sound_lag < -2
        return is_open or (self.is_smoothed_stream and self.is_late)

    def after_late_start(self, live):
        """An output that starts again for a late video has already passed the sound that is ahead of it."""
        return live | {"sound_start": live["start"] + max(0, -self.recipe.sound_lag) + 2}

    def of_hls(self, main, live):
        path = self.folder / "hls.ts"
        if self.has_late_first_picture and self.is_excused("serve", "HLS restarts for late video"):
            # HLS starts again after the audio that it has, so the sound before its discontinuity is at other times.
            stream = path.read_bytes()
            packets = transport.packets(stream)
            first = next(index for index, packet in enumerate(packets) if packet[1] & 64 and b"\0\0\1\xe0" in packet)
            start = max(index for index in range(first) if transport.pid(packets[index]) == 0)
            path.write_bytes(stream[start * 188 :])
            live = self.after_late_start(live)
        yield from self.compare("HLS", [decoding.read(path)], main, has_languages=True, **live)

    @property
    def longest_gop(self):
        """The GOP counts pictures, and transcoded video has one of a second."""
        return max(1, self.recipe.gop) * (2 if self.recipe.is_variable else 1)

    def of_browser_feed(self, runs, main, live):
        parts = []
        for number, (video, audio) in enumerate(runs):
            (self.folder / f"video{number}.mp4").write_bytes(video)
            (self.folder / f"audio{number}.mp4").write_bytes(audio)
            parts.append(self.read(f"video{number}.mp4"))
            parts[-1].tracks = self.read(f"audio{number}.mp4").tracks
        # The page plays the audio alone after 5 s without a picture, also while it waits for its first keyframe.
        lacks_pictures = self.recipe.video_pause > 5 or (bool(self.joined) and self.longest_gop > 5)
        restarts = (self.is_late or lacks_pictures) and self.is_excused("serve", "the page restarts for a track")
        if self.has_late_first_picture and self.is_excused("serve", "the page restarts for late video"):
            live = self.after_late_start(live)
        if self.recipe.habits and self.is_excused("serve", "the page repeats a GOP"):
            restarts = True
            for part, following in zip(parts, parts[1:], strict=False):
                remove_repetition(part, following, self.source)
        # The feed has no gaps: a picture begins where the one before was expected to end.
        # A run may end without the B-frames before its last picture.
        times = [time for _, time in self.source.pictures]
        reach = 1 + self.recipe.b_frames * restarts
        longest_step = max((later - earlier for earlier, later in zip(times, times[reach:], strict=False)), default=0)
        yield from self.compare(
            "browser feed",
            parts,
            main,
            may_restart=restarts,
            may_lose_at_restart=restarts,
            picture_tolerance=longest_step,
            **live,
        )

    def video_rate(self):
        """The mean bits a second of the video in the group's stream."""
        frames = buffer_model.Arrivals((self.folder / "group.ts").read_bytes()).frames(is_video=True)
        sizes = [sum(count for _, count in frame.pieces) for frame in frames]
        # The last GOP is not whole, so one keyframe does not count.
        return 8 * (sum(sizes) - max(sizes)) / (frames[-1].due - frames[0].due)

    def of_rendition(self, main, live):
        times = dict(self.source.pictures)
        path = self.folder / "rendition.ts"
        path.write_bytes(repacking.without_absent_program(path.read_bytes()))
        reading = decoding.read(path)
        start = times.get(reading.pictures[0][0], live["start"]) if reading.pictures else math.inf
        # It begins at the first keyframe after a second.
        latest = live["start"] + 1 + self.longest_gop + self.recipe.video_pause
        if habits := self.recipe.habits:
            # It is measured from the first keyframe after the tables, and after an absent program was awaited.
            delay = habits.table_interval * bool(habits.start) + 1.5 * bool(habits.absent_program)
            latest += (delay + self.longest_gop) * bool(delay)
        if not reading.pictures:
            if latest >= live["end"]:
                self.excuses.used.add("an input ends before its rendition begins")
            elif self.video_rate() < channel.RENDITION_RATE:
                self.excuses.used.add("an input has a lower rate than its rendition")
            else:
                yield "rendition", "it is empty"
            return
        if latest < min(start, live["end"]) and not self.is_excused("serve", "a rendition begins late"):
            yield "rendition", "it begins too late"
        if self.is_excused("serve", "a rendition is too slow to compare"):
            return
        ahead = max(0, -self.recipe.sound_lag) + self.is_smoothed_stream
        if habits and habits.grouping == "joined":
            # A PES packet in front of the first keyframe may hold audio that is played after it.
            ahead += repacking.LONGEST_JOINED_SECONDS
        yield from self.compare(
            "rendition", [reading], self.all_tracks, start=start, sound_start=start + ahead, has_languages=True
        )
        labels = [segment_labels((self.folder / f"{name}.m3u8").read_text()) for name in ("hls", "variant")]
        if any(one != other for one, other in zip(*map(reversed, labels), strict=False)):
            yield "HLS variant", "its segments have other numbers, dates or durations than the source's"
        # Its HLS begins with the first segment that begins with one of its keyframes.
        if self.recipe.habits and self.recipe.habits.absent_program or self.recipe.late_sound > start - live["start"]:
            # The rendition's reader waits for the absent program, its PMT or the late audio, and then for a keyframe.
            start += 1 + self.longest_gop + self.recipe.video_pause
        start += 2.5
        if start + 1 < live["end"]:
            yield from self.compare(
                "HLS variant", [self.read("variant.ts")], main, has_languages=True, **live | {"start": start}
            )


def segment_labels(playlist):
    """The discontinuity sequence number and the lines of each segment."""
    number = int(re.search(r"DISCONTINUITY-SEQUENCE:(\d+)|$", playlist)[1] or 0)
    labels = []
    for tag, lines in re.findall(r"(#EXT-X-DISCONTINUITY\n)?((?:#EXT-X-PROGRAM.*\n)?#EXTINF.*\n.*)", playlist):
        number += bool(tag)
        labels.append((number, lines))
    return labels
