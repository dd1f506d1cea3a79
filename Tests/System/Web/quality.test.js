// A page behind one link, with a model of the gateway, in virtual time.
import { deepEqual, equal, ok, throws } from "node:assert/strict";
import { parseQuality, Quality } from "../../../Sources/FreshetWeb/Files/player/quality.js";

const renditions = [{ name: "source", rate: 4000 }, { name: "720p", rate: 2000 }, { name: "360p", rate: 600 }];
const FRAME = 0.04;

/**
 * Plays for `seconds` on a link of `speed(time)` kbit/s, on which nothing arrives while `isAway(time)`. The gateway
 * changes the rendition each second, and then drops its backlog. Returns the changes, and the longest delay of the last half.
 */
function run(seconds, speed, { isAway = () => false, hasLinks = false, shared = [], choice = "auto" } = {}) {
  let now = 0, free = 0, sent = "source", wanted = sent, queue = [], longest = 0;
  const changes = [];
  const send = (size, action) => queue.push({ time: free = Math.max(free, now) + size / 125 / speed(now), action });
  const quality = new Quality(({ type, rendition, bytes }) =>
    type === "rendition" ? wanted = rendition : send(bytes, () => quality.notePadding(now))
  );
  quality.noteStatus({ renditions, shared });
  quality.choose(choice);
  for (let tick = 0; now < seconds; now = ++tick * FRAME / 4) {
    if (tick % 100 === 0 && wanted !== sent) {
      if (free - now > 0.5) [queue, free] = [[], now];
      changes.push([sent = wanted, Math.round(now)]);
      quality.noteStatus({ renditions, shared, rendition: sent });
      quality.restart();
    }
    const size = renditions.find(({ name }) => name === sent).rate * 125 * FRAME, gatewayTime = now;
    if (tick % 4 === 0) {
      send(size, () => {
        if (now > seconds / 2) longest = Math.max(longest, now - gatewayTime);
        quality.noteChunk({ gatewayTime, size, hasLinks }, now);
      });
    }
    while (queue[0]?.time <= now && !isAway(now)) queue.shift().action();
  }
  return { changes, names: changes.map(([name]) => name), longest };
}

Deno.test("it steps down to what the link carries, and up one at a time", () => {
  const { changes, names } = run(90, (time) => time > 10 && time < 40 ? 1000 : 10000);
  deepEqual(names, ["360p", "720p", "source"]);
  ok(changes[0][1] <= 13 && changes[2][1] <= 66, `${changes}`);
});

Deno.test("on a steady link between two renditions it changes once, and its probes delay little", () => {
  const { names, longest } = run(600, () => 3000);
  deepEqual(names, ["720p"]);
  ok(longest < 0.35, `${longest}`);
});

Deno.test("an outage, or a page that was suspended, causes no change", () => {
  deepEqual(run(30, () => 10000, { isAway: (time) => time > 10 && time < 14 }).names, []);
});

Deno.test("a page follows its site up, and waits longer after each step that has not lasted", () => {
  deepEqual(run(12, (time) => time < 5 ? 1000 : 10000, { shared: ["source"] }).names, ["360p", "source"]);
  const { changes } = run(200, () => 3000, { shared: ["source"] });
  const ups = changes.filter(([name]) => name === "source").map(([, time]) => time);
  ok(ups.length === 3 && ups[2] - ups[1] > ups[1] - ups[0] + 25, `${changes}`);
});

Deno.test("the viewer's choice stays, whatever the link", () => {
  deepEqual(run(30, () => 1000, { choice: "720p" }).names, ["720p"]);
  deepEqual(run(30, () => 10000, { choice: "360p" }).names, ["360p"]);
});

Deno.test("a link names a quality that the gateway accepts", () => {
  deepEqual([null, "360P", "source"].map(parseQuality), ["auto", "360p", "source"]);
  for (const text of ["", "361p", "best", "0360p"]) throws(() => parseQuality(text), /quality in this link/);
  equal(new Quality(() => {}).request.rendition, "source");
});

Deno.test("a page with links leaves the step down to the gateway", () => {
  deepEqual(run(20, () => 1000, { hasLinks: true }).names, []);
});
