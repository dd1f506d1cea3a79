"""Says who may watch and publish, from what the service file has and what the API was told."""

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
    """Who may see what one channel has recorded. A viewer is the earliest time of its token, or None without one."""

    # A picture reaches the recorder within so many seconds, and this close to a change it may be withheld.
    DELAY, MARGIN = 0.5, 4

    def __init__(self):
        # From when to when the channel has certainly been closed, and the service has certainly or possibly been away.
        self.closed = []
        self.away = []
        self.hidden_before = 0

    @property
    def is_closed(self):
        return bool(self.closed) and self.closed[-1][1] == float("inf")

    def may_see(self, viewer, sent, slack=0):
        """With `slack`, it must also hold so long before and after."""
        was_closed = any(start - slack <= sent <= end + slack for start, end in self.closed)
        earliest = sent + self.DELAY - slack
        has_token = viewer is not None and earliest >= viewer
        return earliest >= self.hidden_before and (has_token or not (was_closed or self.is_closed))

    def must_see(self, viewer, sent):
        is_recorded = not any(start - self.MARGIN <= sent <= end + self.MARGIN for start, end in self.away)
        return is_recorded and self.may_see(viewer, sent, self.MARGIN)
