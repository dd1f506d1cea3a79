import { deepEqual, equal } from "node:assert/strict";
import { Backlog } from "../../../Sources/FreshetWeb/Files/peers/backlog.js";

/** A backlog that was given `count` chunks of a second. */
function filled(count, gop, length = 1) {
  const backlog = new Backlog();
  for (let number = 0; number < count; number++) {
    backlog.append({ run: 1, number, mediaTime: number, isKeyframe: number % gop === 0, bytes: { length } });
  }
  return (position) => backlog.since(position).map(({ number }) => number);
}

Deno.test("an orphan goes on where it was, and anybody else at the newest keyframe", () => {
  const since = filled(22, 10);
  deepEqual(since({ run: 1, from: 18 }), [18, 19, 20, 21]);
  deepEqual(since({ run: 1, from: 30 }), []);
  for (const position of [undefined, { run: 2, from: 18 }, { run: 1, from: 11 }]) deepEqual(since(position), [20, 21]);
});

Deno.test("it keeps a long GOP, up to its limit in bytes", () => {
  equal(filled(50, 60)().length, 50);
  equal(filled(50, 60, 1 << 20)().length, 32);
});
