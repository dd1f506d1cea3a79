"""Draws the steps of an operator from a seed, does them to a service, and tells the model."""

import copy
import json
import random

import model
from service import API_TOKEN, HTTP_PORT, RTMP_PORT, SRT_PORT

NAMES = ["a", "b"]
IMPORTED = "tv"
GROUPS = {"a": "239.77.1.1:5004", "b": "239.77.1.2:5004", IMPORTED: "239.77.1.3:5004"}
# The handshakes of SRT are slow.
SRT_PERIOD = 25


class Sequence:
    def __init__(self, seed, service):
        self.chance = random.Random(seed)
        self.service = service
        self.has_srt = seed % SRT_PERIOD == 0
        self.steps = []
        self.channels = {name: model.Channel() for name in GROUPS}
        # Every secret that a channel has had.
        self.secrets = {(name, setting): [] for name in NAMES for setting in model.SECRETS}
        # The settings of each channel in the file, also while it is commented out or does not use them.
        self.written = {
            name: {"source": self.source(name), "publish-key": self.secret(name, "publish-key")} for name in NAMES}
        self.flags = {"a", "b", "api", "folders", "list"}
        self.disk = "well"
        self.is_saved = True
        for _ in range(6):
            self.edit(self.chance.choice(NAMES))
        self.write()

    def source(self, name):
        return self.chance.choice(["publish"] * 5 + [f"rtp://{GROUPS[name]}"] * 4 + [f"{name}.sdp"])

    def secret(self, name, setting):
        self.secrets[name, setting].append(f"secret-{self.chance.getrandbits(32):08x}")
        return self.secrets[name, setting][-1]

    def edit(self, name):
        pick = self.chance.choice
        values = {
            "source": lambda: self.source(name), "title": lambda: pick(["One", "Two", None]),
            "access": lambda: pick(["token", "open", None]), "http": lambda: pick([False, None]),
            "publish-key": lambda: self.secret(name, "publish-key"), "token": lambda: self.secret(name, "token"),
            "to": lambda: pick([f"rtp://239.77.2.{self.chance.randrange(1, 3)}:5004", None]),
            "tree": lambda: pick([True, None]), "hook": lambda: pick(["true", None]),
        }
        if self.has_srt:
            values["srt-passphrase"] = lambda: self.secret(name, "srt-passphrase")
        setting = pick(list(values))
        self.written[name][setting] = values[setting]()
        self.steps.append(f"edit {name}: {setting} = {self.written[name][setting]}")

    def settings(self, name):
        """What the file has of a channel: a valid choice of what was written."""
        settings = {setting: value for setting, value in self.written[name].items() if value is not None}
        has_output = "to" in settings or "tree" in settings
        is_published = settings["source"] == "publish"
        unused = {"publish-key": not is_published, "token": "tree" not in settings, "http": not has_output,
                  "srt-passphrase": has_output and "http" in settings and not is_published}
        settings = {setting: value for setting, value in settings.items() if not unused.get(setting)}
        if "to" in settings:
            settings["ttl"] = 1
        if "tree" in settings:
            settings["listen"] = f"127.0.0.1:{7400 + 10 * NAMES.index(name)}"
        return settings

    def write(self):
        folder = self.service.folder
        api = {"state-file": str(self.service.state_file)}
        api |= {"token": API_TOKEN} if "api" in self.flags else {}
        api |= {"folders": [str(folder)]} if "folders" in self.flags else {}
        channels = {name: self.settings(name) for name in NAMES if name in self.flags}
        file = {
            "listen": HTTP_PORT, "threads": 1, "api": api, "channels": channels, "udpxy": {"groups": ["239.77.0.0/16"]},
            "publish": {"rtmp": RTMP_PORT, "srt": SRT_PORT if self.has_srt else None},
            "access": "token" if "closed" in self.flags else None,
            "import": {"file": "list.m3u", "access": "token" if "closed list" in self.flags else None},
        }
        (folder / "service.json5").write_text(json.dumps(file))
        entry = f"#EXTINF:-1,{IMPORTED}\nrtp://{GROUPS[IMPORTED]}\n" if "list" in self.flags else ""
        (folder / "list.m3u").write_text("#EXTM3U\n" + entry)
        for name in NAMES:
            self.channels[name].load(copy.deepcopy(channels.get(name)))
        self.channels[IMPORTED].load({} if "list" in self.flags else None)

    def step(self):
        name = self.chance.choice(NAMES)
        kind = self.chance.choices(["request", "edit", "toggle", "reload", "disk"], [9, 4, 5, 1, 1])[0]
        if kind == "request" and "api" in self.flags:
            return self.request(IMPORTED if self.chance.random() < 0.1 else name)
        if kind == "disk":
            return self.set_disk(self.chance.choice(["full", "full", "broken", "well"]))
        if kind == "edit":
            self.edit(name)
        if kind == "toggle":
            off = [flag for flag in ["a", "b", "api", "list"] if flag not in self.flags]
            flag = self.chance.choice([name] * 4 + off * 6 + ["api", "folders", "list", "closed", "closed list"])
            self.flags ^= {flag}
            self.steps.append(f"{'with' if flag in self.flags else 'without'} {flag}")
        restarts = self.chance.random() < 0.25
        # What no disk has taken cannot outlast the process.
        if restarts and (self.disk == "broken" or not self.is_saved):
            self.set_disk("well")
            self.service.reload()
            self.is_saved = True
        self.write()
        self.steps.append("restart" if restarts else "reload")
        if restarts:
            self.service.kill()
            self.service.start()
        else:
            self.service.reload()

    def set_disk(self, state):
        self.disk = state
        self.steps.append(f"the disk is {state}")
        self.service.set_disk(state)

    def draw_request(self, name):
        """A method, a path below the channel's, and a body."""
        if name == IMPORTED:
            return "PATCH", "", {"access": self.chance.choice(["token", "token", "open"])}
        key = self.secret(name, "publish-key")
        bodies = [{"access": "token"}] * 3 + [{"publish-key": key}] * 2 + [
            {"access": "token", "publish-key": key}, {"access": "token", "title": "Three"}, {"access": "open"},
            {"access": None}, {"http": False}, {"http": None}, {"to": None}, {"to": False}, {"tree": False},
            {"token": self.secret(name, "token")}, {"title": "Four"}, {"record": f"{name}.ts"},
            {"source": f"rtp://{GROUPS[name]}", "publish-key": None}, {"source": "publish", "publish-key": key},
        ]
        file = self.channels[name].file or {}
        bodies += [{setting: value} for setting in model.OUTPUTS if setting in file for value in [None, file[setting]]]
        bodies += [{"srt-passphrase": self.secret(name, "srt-passphrase")}] * 5 if self.has_srt else []
        return self.chance.choice([("PATCH", "", body) for body in bodies] + [
            ("PUT", "", {"source": f"rtp://{GROUPS[name]}"}), ("PUT", "", {"source": "publish", "publish-key": key}),
            ("DELETE", "", None), ("DELETE", "/settings", None), ("DELETE", "/settings", None),
        ])

    def request(self, name):
        method, path, body = self.draw_request(name)
        channel = self.channels[name]
        response = self.service.request(method, f"/api/channels/{name}{path}", body, API_TOKEN)
        self.steps.append(f"{method} {name}{path} {json.dumps(body)}: {response.status}")
        if response.status >= 300:
            only_closes = method == "PATCH" and all(
                setting in model.CLOSING | dict.fromkeys(model.OUTPUTS) and model.protects(setting, value)
                for setting, value in body.items())
            assert not only_closes or channel.file is None or channel.is_removed, f"it cannot be closed: {response.text}"
            return
        self.is_saved = response.getheader("freshet-saved") is None
        channel.is_removed = method == "DELETE" and not path
        if method == "DELETE":
            return self.note_deletion(channel, restores=bool(path))
        if method == "PUT":
            loose = [setting for setting in model.CLOSING if not model.protects(setting, channel.value(setting))]
            body = dict.fromkeys(model.OUTPUTS + loose) | body
        for setting, value in body.items():
            if setting in model.SECRETS + model.OUTPUTS + list(model.CLOSING) and (setting, value) != ("publish-key", None):
                channel.request(setting, value)
        channel.is_changed |= any(setting in body for setting in ["source", "title", "record", "http"])

    def note_deletion(self, channel, restores):
        channel.forget_changes()
        is_open = not self.is_closed(channel.value("access")) and channel.value("http") is not False
        if restores and (is_open or channel.file is None):
            channel.off = set()
        if restores and channel.file is None:
            channel.said = {}
        # A key that replaces none of the file's goes with the API's own channel.
        if channel.file is None and channel.said.get("publish-key", (None, None))[1] is None:
            channel.said.pop("publish-key", None)

    def is_closed(self, access):
        return access == "token" or access is None and "closed" in self.flags
