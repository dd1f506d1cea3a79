"""The differences that the checks allow because the program has reported them. Each use is counted, and capped."""

import math
import re

# For each excuse, what the program's log must say, if anything, and the usual share of the seeds that use it.
EXCUSES = {
    "hidden pictures are shown": ("edit list hides", 0.03),
    "frames of a late track are late": ("after they are due", 0.01),
    "a recording restarts for a late track": ("track begins.*continues in", 0.12),
    "a recording moves its first keyframe": ("the keyframe is shown from the start", 0.05),
    "a push has paused its video": ("push: .*video resumes", 0.07),
    "a push restarts its audio encoder": ("push: .*transcoding .*audio", 0.15),
    "late audio waits for a keyframe": ("audio begins.*from the next keyframe", 0.18),
    "stream.mp4 ends for a late track": ("stream.mp4: .*track begins.*must connect again", 0.25),
    "HLS restarts for late video": ("HLS: .*video begins", 0.03),
    "the page restarts for a track": ("the page: .*(begins|has stopped)", 0.3),
    "the page restarts for late video": ("the page: .*video begins", 0.03),
    "the page repeats a GOP": ("the page: .*starts again at the last keyframe", 0.02),
    "a rendition begins late": ("rendition .* is left out while", 0.02),
    "a rendition is too slow to compare": ("too slow to encode", 0.02),
    "an input ends before its rendition begins": ("", 0.14),
    "an input has a lower rate than its rendition": ("", 0.01),
    # These are for given files, which are chosen for their faults.
    "video is transcoded": ("transcoding .*video", 0.6),
    "the input is damaged": ("damaged|ends inside a packet", 0.3),
    "an output repeats a GOP": ("starts again at the last keyframe", 0.3),
    "a given file has hidden pictures": ("edit list hides", 0.2),
}


def limit(name: str, seed_count: int) -> int:
    """How many of so many seeds may use the excuse `name`: its usual share and three standard deviations, but never all."""
    share = EXCUSES[name][1]
    usual = share * seed_count
    return min(math.ceil(usual + 3 * math.sqrt(usual * (1 - share))), max(1, seed_count - 1))


class Excuses:
    """Those of one seed."""

    def __init__(self) -> None:
        self.used: set[str] = set()

    def grant(self, name: str, log: str) -> bool:
        """True if `log` gives the excuse `name`, which then counts as used."""
        if not re.search(EXCUSES[name][0], log):
            return False
        self.used.add(name)
        return True
