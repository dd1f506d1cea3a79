import { deepEqual } from "node:assert/strict";
import { StallMeter } from "../../../Sources/FreshetWeb/Files/player/stalls.js";

Deno.test("a picture that stands is frozen and counted, unless it is meant to stand", () => {
  for (const shouldPlay of [true, false]) {
    const meter = new StallMeter();
    const frozen = [0, 1, 1, 1, 9].map((position, time) => (meter.note(time, position, shouldPlay), meter.isFrozen));
    deepEqual([frozen, meter.take(), meter.take()], [[false, false, false, shouldPlay, false], shouldPlay ? 2 : 0, 0]);
  }
});
