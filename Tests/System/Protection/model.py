"""Says who may watch and publish, from what the service file has and what the API was told."""

import itertools

SECRETS = ["publish-key", "srt-passphrase", "token"]
OUTPUTS = ["to", "tree"]
CLOSING = {"access": "token", "http": False}


def protects(setting, value):
    if setting in SECRETS:
        return value is not None
    return not value if setting in OUTPUTS else value == CLOSING[setting]


class Channel:
    """One name. `file` has its settings in the service file, and is None while it is not there."""

    def __init__(self):
        self.file = None
        self.is_removed = False
        # It has other changes of the API, which may be invalid, and then take a loosening with them.
        self.is_changed = False
        # For each setting, the API's value and the file's value that it has replaced.
        self.said = {}
        # The file's outputs that the API has turned off, each as a setting and its value.
        self.off = set()

    def request(self, setting, value):
        own = (self.file or {}).get(setting)
        if setting in OUTPUTS:
            self.off = (self.off | {(setting, own)}) - {(setting, value), (setting, None)}
            return
        if value == "open" != own:
            value = None
        _, replaced = self.said.pop(setting, (None, None))
        if value != own:
            self.said[setting] = (value, replaced if own is None else own)

    def load(self, file):
        """Only an edit that gives a setting another value ends its protection. A loosening ends with any edit of it."""
        has_moved = (file is None) != (self.file is None)
        self.file = file
        if has_moved:
            self.is_removed = False
            self.forget_changes()
        for setting, (value, replaced) in list(self.said.items()):
            own = replaced if file is None else file.get(setting)
            if own == replaced or own is None and setting in SECRETS and value:
                continue
            del self.said[setting]
            if own is None and setting in CLOSING and protects(setting, value):
                self.said[setting] = (value, None)

    def forget_changes(self):
        self.is_changed = False
        self.said = {setting: entry for setting, entry in self.said.items() if protects(setting, entry[0])}

    def value(self, setting):
        own = (self.file or {}).get(setting)
        return None if (setting, own) in self.off else self.said.get(setting, [own])[0]

    def values(self, setting):
        """The values that the setting may have."""
        value = self.value(setting)
        may_fall_back = self.is_changed and self.file and not protects(setting, value)
        return {value, self.file.get(setting)} if may_fall_back else {value}


class Past:
    """Who may see which pictures of one channel's `source`. A viewer is the earliest time of its token, or None."""

    # A picture reaches the service within so many seconds, and this close to a change it may be withheld.
    DELAY, MARGIN = 0.8, 5
    # A receiver holds the first packets of a source for up to so long.
    PROBATION = 2
    # A source that was held up sends its overdue pictures within so long.
    BURST = 0.15
    LONGEST_SEGMENT = 20
    # A stream that pauses for so long has ended.
    PAUSE = 3
    # How far back a link that is only for watching live reaches: by HLS, and by the other routes.
    HLS_WINDOW, LIVE_WINDOW = 45, 3

    def __init__(self, source):
        self.source = source
        # From when to when the channel has certainly been closed, and the service has certainly or possibly been away.
        self.closed = []
        self.away = []
        self.hidden_before = 0
        # When the channel was last closed or opened, or its source has stopped or begun.
        self.changed = 0
        self.is_gateway = False
        self.rebuilt_before = 0

    def at_gateway(self):
        """The same for a viewer who gets its tokens for the site's gateway now."""
        past = Past(self.source)
        past.closed = [(0, float("inf"))]
        past.hidden_before = self.hidden_before
        past.changed = self.changed
        past.is_gateway = True
        return past

    @property
    def is_closed(self):
        return bool(self.closed) and self.closed[-1][1] == float("inf")

    def was_closed(self, sent, slack=0):
        return any(start - slack <= sent <= end + slack for start, end in self.closed)

    def is_running(self, now):
        events = [self.changed, *(end for _, end in self.away), *self.source.times[:1]]
        return self.source.is_on and bool(self.source.times) and now > max(events) + self.MARGIN

    def live_start(self, earliest):
        """The keyframe before `earliest`, if the stream has run from there through that time. Otherwise that time."""
        keyframe = max((sent for sent in self.source.keyframes if sent <= earliest), default=earliest)
        # Keyframes that were sent in one burst may reach the service at the same instant.
        keyframe = min([keyframe, *(sent for sent in self.source.keyframes if sent > keyframe - self.BURST)])
        times = [sent for sent in self.source.times if sent >= keyframe]
        before = [sent for sent in times if sent < earliest] + [sent for sent in times if sent >= earliest][:1]
        has_paused = any(second - first > self.PAUSE + self.DELAY for first, second in itertools.pairwise(before))
        return earliest if has_paused or not times or times[-1] < earliest else keyframe

    def may_see(self, viewer, sent, route, asked):
        """Whether a request for `route` at the time `asked` may deliver the picture of the time `sent`."""
        is_live = route not in ["clip", "replay"]
        # A link that is only for watching live gets no token with a time for the gateway.
        hidden_before = 0 if viewer is None and self.is_gateway else self.hidden_before
        if viewer is None and is_live and self.is_closed:
            viewer = asked - (self.HLS_WINDOW if route == "HLS" else self.LIVE_WINDOW)
        needs_token = self.is_closed or self.was_closed(sent)
        if needs_token and viewer is None:
            return False
        earliest = max(hidden_before, viewer if needs_token else 0) - self.DELAY
        return sent >= (self.live_start(earliest) if is_live else earliest)

    def must_see(self, viewer, sent, asked):
        """Whether the recording must have that picture for the viewer, with its keyframe."""
        keyframe = max(each for each in self.source.keyframes if each <= sent)
        gop = [each for each in self.source.times if keyframe <= each <= sent + 2]
        # The last pictures before a pause are complete only when the next ones begin.
        is_whole = gop[-1] - gop[0] < 4 and gop[-1] > sent + 1.5 and sent < asked - self.MARGIN
        is_recorded = not any(start - self.MARGIN <= sent <= end + self.MARGIN for start, end in self.away)
        # A rebuilt sidecar has one protection for its whole segment, and leaves out the pauses within that.
        rebuilt = self.LONGEST_SEGMENT if sent < self.rebuilt_before else 0
        needs_token = self.is_closed or self.was_closed(sent, self.MARGIN + rebuilt)
        if not is_whole or not is_recorded or keyframe == self.source.keyframes[0] or needs_token and viewer is None:
            return False
        # A token for a site's gateway has whole seconds.
        slack = self.DELAY + self.is_gateway + rebuilt
        return keyframe >= max(self.hidden_before, viewer if needs_token else 0) + slack
