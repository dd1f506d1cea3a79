import { deepEqual } from "node:assert/strict";
import { Liveness } from "../../../Sources/FreshetWeb/Files/peers/liveness.js";

/** The verdicts on a parent that has sent a chunk at 0, when the page looks at `times`. */
function verdicts(times, answers) {
  const found = [];
  let isPinged = false;
  const liveness = new Liveness({
    ping: () => isPinged = true,
    overdue: () => found.push("overdue"),
    silent: () => found.push("silent"),
  });
  liveness.noteChunk(0, 0);
  for (const time of times) {
    liveness.advance(time);
    if (isPinged && answers) liveness.noteMessage(time);
    isPinged = false;
  }
  return found;
}

const until = (seconds) => Array.from({ length: seconds * 100 }, (_, index) => index / 100);

Deno.test("only a parent that does not answer is reported", () => {
  deepEqual(verdicts(until(60), true), []);
  deepEqual(verdicts(until(0.2), false), ["overdue"]);
  deepEqual(verdicts(until(1.2), false), ["overdue", "silent"]);
});

Deno.test("a page that was frozen blames nobody", () => deepEqual(verdicts([30], false), []));
