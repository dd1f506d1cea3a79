#!/usr/bin/env python3
"""Compares what viewers get of a channel's recording with a model, after each step of seeded sequences.

The steps close and open the channel, make tokens, set rewind-from, crash the service, and delete the sidecars.
usage: past.py PROGRAM [seed_N...]"""

import random
import sys
import time

sys.dont_write_bytecode = True
import model  # noqa: E402
from live import main  # noqa: E402
from service import API_TOKEN  # noqa: E402
from timeshift import SOURCE, Replay, Sender, clip, sent_times, spans, text  # noqa: E402

STEP_COUNT = 9
SEED_COUNT = 12


class Operator:
    def __init__(self, live, seed):
        self.live = live
        self.chance = random.Random(seed)
        self.past = model.Past()
        self.channel = {"source": SOURCE, "rewind": "1h"}
        if seed % 3 != 0:
            self.channel["record"] = {"output": "segments/%05d.ts", "segment": "2s"}
        self.start()
        self.past.away.append((0, time.time()))
        # Each token, with its earliest time.
        self.viewers = {None: None, API_TOKEN: 0, self.make_token(): None}

    def start(self):
        (self.live.folder / "log").write_text("")
        self.service = self.live.serve({"channels": {"c": self.channel}})

    def make_token(self, *options):
        made = self.live.run(self.live.program, "token", "--stream", "c", *options)
        assert made.returncode == 0, made.stderr
        return made.stdout.decode().strip()

    def toggle(self):
        if self.past.is_closed:
            self.past.closed[-1] = (self.past.closed[-1][0], time.time())
            self.live.change("c", {"access": None})
        else:
            self.live.change("c", {"access": "token"})
            self.past.closed.append((time.time(), float("inf")))

    def invite(self):
        now = int(time.time())
        since = self.chance.choice([None, now - 8])
        token = self.make_token("--service", "service.json5", *(["--since", text(since)] if since else []))
        self.viewers[token] = since or now

    def hide(self):
        self.past.hidden_before = max(self.past.hidden_before, time.time() - self.chance.uniform(8, 20))
        self.live.change("c", {"rewind-from": text(self.past.hidden_before)})

    def crash(self):
        start = time.time()
        self.service.kill()
        self.service.wait()
        for sidecar in self.live.folder.glob("segments/*.keyframes") if self.chance.random() < 0.7 else []:
            sidecar.unlink()
        self.start()
        self.past.away.append((start, time.time()))

    def check(self, sender):
        def seen_by(token):
            return {"clip": sent_times(clip(self.live, 0, token=token)[1]), "replay": Replay(0, token).read_all()}

        now = time.time()
        for token, viewer in self.viewers.items():
            needed = {sent for sent in sender.times if sent < now - model.Past.MARGIN and self.past.must_see(viewer, sent)}

            def has_all(token=token, viewer=viewer, needed=needed):
                seen = seen_by(token)
                for way, times in seen.items():
                    forbidden = [text(sent) for sent in times if not self.past.may_see(viewer, sent)]
                    assert not forbidden, f"the {way} for {token} has {forbidden}"
                return all(needed <= set(times) for times in seen.values())

            self.live.wait(f"all that {token} may see", has_all)
        for start, end in [] if self.past.is_closed else spans(self.live):
            assert self.past.may_see(None, (start + end) / 2) or end - start > model.Past.MARGIN, "a closed span is listed"


def sequence(seed):
    def run(live):
        sender = Sender(live)
        operator = Operator(live, seed)
        sender.start()
        for _ in range(STEP_COUNT):
            time.sleep(operator.chance.choice([0.2, 2, 6]))
            steps = [operator.toggle] * 4 + [operator.invite] * 2 + [operator.crash] * 2 + [operator.hide]
            operator.chance.choice(steps)()
            operator.check(sender)
        assert sent_times(clip(live, 0, token=API_TOKEN)[1]), "nothing was recorded"

    run.__name__ = f"seed_{seed}"
    return run


if __name__ == "__main__":
    sys.exit(main([sequence(seed) for seed in range(1, SEED_COUNT + 1)]))
