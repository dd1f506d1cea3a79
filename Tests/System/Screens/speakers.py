"""A sound server with one speaker for each screen. All speakers are channels of one recording, so they share a clock."""

import array
import os
import pathlib
import subprocess
import threading
import time

from clips import CLICK_INTERVAL

RATE = 16000
CHANNELS = [f"aux{index}" for index in range(8)]
LOUD = 3000


class Speakers:
    def __init__(self, folder: pathlib.Path, count: int) -> None:
        socket = folder / "sound"
        self.address = f"unix:{socket}"
        self.count = count
        layout = f"channels={count} channel_map={','.join(CHANNELS[:count])}"
        modules = [f"module-null-sink sink_name=all norewinds=1 rate={RATE} {layout}"]
        modules += [
            f"module-remap-sink sink_name=speaker{index} master=all channels=1 channel_map=mono"
            f" master_channel_map={CHANNELS[index]} remix=no"
            for index in range(count)
        ]
        modules.append(f"module-native-protocol-unix auth-anonymous=1 socket={socket}")
        words = "pulseaudio -n --exit-idle-time=-1 --use-pid-file=no --disable-shm --resample-method=speex-float-0".split()
        environment = os.environ | {"XDG_RUNTIME_DIR": str(folder), "HOME": str(folder)}
        self.server = subprocess.Popen(
            words + [f"--load={module}" for module in modules], env=environment, stderr=subprocess.DEVNULL
        )
        deadline = time.monotonic() + 60
        while not socket.exists():
            if time.monotonic() > deadline:
                raise TimeoutError("waited in vain for the sound server")
            time.sleep(0.01)
        words = f"parec -s {self.address} -d all.monitor --format=s16le --rate={RATE} --latency-msec=20 --no-remix".split()
        words += [f"--channels={count}", f"--channel-map={','.join(CHANNELS[:count])}"]
        self.recorder = subprocess.Popen(words, env=environment, stdout=subprocess.PIPE)
        # For each speaker, the samples of the recording at which a click begins.
        self.onsets: list[list[int]] = [[] for _ in range(count)]
        # When the recording has begun. Each piece of it comes at the earliest when it begins to play.
        self.start = float("inf")
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        assert self.recorder.stdout
        position = 0
        size = RATE // 50
        while len(piece := self.recorder.stdout.read(2 * self.count * size)) == 2 * self.count * size:
            self.start = min(self.start, time.monotonic() - position / RATE)
            samples = array.array("h", piece)
            for index, onsets in enumerate(self.onsets):
                channel = samples[index :: self.count]
                if max(channel) > LOUD and not (onsets and position - onsets[-1] < RATE // 20):
                    onsets.append(position + next(at for at, sample in enumerate(channel) if sample > LOUD))
            position += size

    def environment(self, index: int) -> dict[str, str]:
        return {"PULSE_SERVER": self.address, "PULSE_SINK": f"speaker{index}"}

    def clicks(self, index: int, start: float, end: float) -> list[float]:
        """The times at which a speaker has clicked."""
        times = (self.start + onset / RATE for onset in self.onsets[index])
        return [when for when in times if start <= when < end]

    def offsets(self, indices: list[int], start: float, end: float) -> list[float]:
        """For each click of the first speaker, the seconds between the earliest and the latest of all speakers."""
        heard = [self.clicks(index, start - CLICK_INTERVAL, end + CLICK_INTERVAL) for index in indices]
        spreads = []
        for click in self.clicks(indices[0], start, end):
            lags = [min((when - click for when in clicks), key=abs, default=CLICK_INTERVAL) for clicks in heard]
            spreads.append(max(lags) - min(lags))
        return spreads

    def close(self) -> None:
        for process in self.recorder, self.server:
            process.kill()
            process.wait()
