"""The checks of a given file, whose pictures are known only by their hashes."""

import collections
import random
import re
import subprocess

import channel
import group
import repacking
from excuses import Excuses
from recipe import Recipe

ENDINGS = (".ts", ".m2ts", ".mp4", ".mov", ".mkv", ".webm", ".flv")


def pictures(path):
    """The hash of each picture that FFmpeg decodes from the first keyframe on."""
    reading = "ffmpeg -nostdin -hide_banner -threads 1 -noautorotate -i".split()
    showing = "-map 0:v:0 -vsync passthrough -vf showinfo -f null -".split()
    done = subprocess.run([*reading, path, *showing], capture_output=True, timeout=600)
    found = re.findall(r"iskey:(\d) .*?checksum:(\w+)", done.stderr.decode(errors="replace"))
    first = next((index for index, (flag, _) in enumerate(found) if flag == "1"), len(found))
    return [checksum for _, checksum in found[first:]]


def duration(path):
    command = ["ffprobe", "-v", "quiet", "-show_entries", "format=duration", "-of", "csv=p=0", path]
    found = re.match(r"\d+", subprocess.run(command, capture_output=True, text=True, timeout=600).stdout)
    return max(1, int(found[0])) if found else 1


class FileChecks:
    """The checks of the file at `path`. With a `seed`, the group's stream is repacked before it is judged."""

    def __init__(self, program, path, seed, processes):
        self.program = program
        self.seed = seed
        self.processes = processes
        self.folder = processes.folder
        self.path = self.folder / f"in{path.suffix}"
        self.path.symlink_to(path)
        self.source = pictures(self.path)
        self.excuses = Excuses()

    def faults(self):
        """Yields the name of an output and a sentence for each fault."""
        recipe = Recipe(way="file", seconds=duration(self.path))
        stem = "group"
        failed = group.send(self.program, recipe, self.path, self.processes)
        if self.seed is not None and not failed:
            habits = repacking.choose(random.Random(self.seed))
            habits.start = 0
            stem = "repacked"
            stream, _ = repacking.repack((self.folder / "group.ts").read_bytes(), habits, self.seed)
            failed = group.send_again(self.program, recipe, stream, self.processes)
        for name in failed:
            yield name, f"the command has failed: {self.processes.log(name).strip()}"
        if failed or not self.source:
            return
        for ending in group.CONTAINERS:
            paths = sorted(self.folder.glob(f"{stem}*.{ending}"), key=lambda path: path.stem)
            if ending == "ts" and self.seed is not None:
                paths = [self.folder / "present.ts"]
                paths[0].write_bytes(repacking.without_absent_program((self.folder / "repacked.ts").read_bytes()))
            yield from self.compare(ending, paths, self.processes.log(f"{stem}-{ending}"))
        runs = channel.play(self.program, (self.folder / f"{stem}.ts").read_bytes(), self.processes, has_rendition=False)
        for number, (video, _) in enumerate(runs):
            (self.folder / f"video{number}.mp4").write_bytes(video)
        outputs = {
            "HLS": ["hls.ts"],
            "stream.mp4": ["stream.mp4"],
            "push": ["rtmp.flv"],
            "the page": [f"video{number}.mp4" for number in range(len(runs))],
        }
        for name, files in outputs.items():
            lines = [line for line in self.processes.log("serve").splitlines() if name in line]
            yield from self.compare(name, [self.folder / file for file in files], "\n".join(lines))

    def compare(self, name, paths, log):
        log += self.processes.log("group-send")
        found = [picture for path in paths for picture in pictures(path)]
        is_damaged = self.excuses.grant("the input is damaged", log)
        if not found:
            yield name, "it has no pictures"
            return
        if self.excuses.grant("video is transcoded", log):
            if len(found) < len(self.source) - is_damaged:
                yield name, f"it has {len(found)} transcoded pictures of {len(self.source)}"
            return
        missing = collections.Counter(self.source) - collections.Counter(found)
        wrong = set(found) - set(self.source)
        # The last picture of a file that is cut short is not whole, and neither is the last one before a restart.
        if is_damaged:
            missing -= collections.Counter(self.source[-1:])
        excused_count = is_damaged + self.excuses.grant("an output repeats a GOP", log)
        if missing:
            yield name, f"{missing.total()} of {len(self.source)} pictures are missing or damaged"
        if len(wrong) > excused_count and not self.excuses.grant("a given file has hidden pictures", log):
            yield name, f"it has {len(wrong)} pictures that the input does not show"
