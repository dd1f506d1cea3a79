import { deepEqual, equal } from "node:assert/strict";
import { RecentChunks } from "../../../Sources/FreshetWeb/Files/player/recent.js";

/** Chunks of a second with these numbers. Every fourth is a keyframe. */
function filled(numbers, length = 1) {
  const chunks = new RecentChunks();
  for (const number of numbers) {
    chunks.append({ chunk: { run: 1, number, isKeyframe: number % 4 === 0, bytes: { length } }, time: number });
  }
  return chunks;
}

const upTo = (count) => Array.from({ length: count }, (_, number) => number);

Deno.test("it keeps a minute, and less of a stream with many bytes", () => {
  deepEqual([filled(upTo(100)).start, filled(upTo(100), 4 << 20).start], [40, 84]);
});

Deno.test("playback begins at the keyframe before a time", () => {
  const chunks = filled(upTo(100));
  deepEqual([50.5, 0].map((time) => chunks.at(chunks.keyframeIndex(time)).time), [48, 40]);
});

Deno.test("it lacks what lies before its first keyframe, in a hole and after its end", () => {
  const chunks = filled([3, 4, 5, 6, 12, 13, 14]);
  deepEqual([3.5, 4.5, 9, 12.5, 20].map((time) => chunks.has(time)), [false, true, false, true, false]);
});

Deno.test("a chunk that comes again is kept once", () => {
  equal(filled([0, 1, 2, 0, 1, 2, 3]).at(3).time, 3);
});
