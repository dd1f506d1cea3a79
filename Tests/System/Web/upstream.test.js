// A chain of pages below one root, with a model of the gateway, in virtual time.
import { deepEqual, equal, ok } from "node:assert/strict";
import { Upstream } from "../../../Sources/FreshetWeb/Files/peers/upstream.js";

const FRAME = 0.04, TICK = 0.002, ROUND_TRIP = 0.02;

/**
 * Chunk n has media time n * FRAME, and is at the gateway at `made(time)`. The root gets it `path(now)` later, as a page
 * does that asks. `link(time)` is the first link's delay; a chunk without one is lost. Links open at `opens`. The chunks from
 * `secondRun` on are of another run.
 */
function run({ made = (time) => time, path = () => ROUND_TRIP / 2, link = () => 0.004, opens = 1, secondRun = Infinity }) {
  let now = -1, events = [];
  const ring = [], ends = new Map();
  const send = (lane, delay, action) => {
    ends.set(lane, Math.max(ends.get(lane) ?? -1, now + delay));
    events.push([ends.get(lane), action]);
  };
  const pages = [1, 2, 3].map((depth) => {
    const page = { times: [], lateness: 0, sent: [], requests: 0, complaints: [], cursor: { next: 0, hold: 0 } };
    page.upstream = new Upstream({
      request: ({ type, run, from, hold }) =>
        send(page, ROUND_TRIP / 2, () => {
          page.requests++;
          if (run !== undefined && run !== page.cursor.run) return;
          page.cursor.hold = hold / 1000;
          if (run !== undefined) Object.assign(page.cursor, { isParked: type === "park", next: from ?? page.cursor.next });
        }),
      chunk: (chunk) => {
        page.times.push(chunk.index);
        if (now > 1.5) page.lateness = Math.max(page.lateness, now - made(chunk.mediaTime));
        if (pages[depth]) send(page.upstream, 0.004, () => pages[depth].upstream.takeFromParent(chunk, now));
      },
      parentIsLate: () => page.upstream.detach(page.complaints.push(now)),
    });
    events.push([opens, () => page.upstream.attach(Upstream.timeout(depth, ROUND_TRIP), ROUND_TRIP, opens > 0)]);
    return page;
  });
  for (; now < 20; now += TICK) {
    for (let index = ring.length; made(index * FRAME) <= now; index++) {
      const [run, number] = index < secondRun ? [7, index] : [8, index - secondRun];
      const chunk = { run, number, index, isKeyframe: number % 25 === 0, mediaTime: index * FRAME, bytes: [0], made: now };
      ring.push(chunk);
      const delay = link(chunk.mediaTime);
      if (delay !== undefined) send("root", path(now) + delay, () => pages[0].upstream.takeFromParent(chunk, now));
    }
    for (const page of ring.length > 0 ? pages : []) {
      const { cursor, upstream } = page, { run } = ring.at(-1), kept = ring.slice(run === 7 ? 0 : secondRun);
      if (cursor.run !== run) {
        Object.assign(cursor, { run, next: 0, isParked: false });
        send(cursor, path(now) + 0.01, () => upstream.begin(run, now));
      }
      for (let chunk; !cursor.isParked && (chunk = kept[cursor.next]) && now - chunk.made >= cursor.hold; cursor.next++) {
        cursor.hold = 0;
        page.sent.push(now);
        send(cursor, path(now), upstream.takeFromGateway.bind(upstream, chunk, now + path(now)));
      }
      if (now >= upstream.deadline) upstream.noteOverdue(now);
    }
    const due = events.filter(([time]) => time <= now);
    events = events.filter(([time]) => time > now);
    for (const [, action] of due) action();
  }
  for (const { times } of pages) ok(times.length > 400 && times.every((index, place) => index === place), `${times}`);
  return pages;
}

const sentAfter = (pages, time) => pages.map(({ sent }) => sent.filter((each) => each > time).length);
const complaints = (pages) => pages.map((page) => page.complaints.length);
/** What the top page keeps in reserve. */
const RESERVE = Upstream.timeout(1, ROUND_TRIP) + ROUND_TRIP + 0.06;

Deno.test("a page begins on the gateway, and parks it once its parent delivers", () => {
  const pages = run({});
  ok(pages.every(({ sent, requests }) => sent.length > 20 && requests === 1));
  deepEqual(sentAfter(pages, 1.2), [0, 0, 0]);
});

Deno.test("when a parent freezes, only the top of the branch asks, within its reserve", () => {
  const pages = run({ link: (time) => time < 5 ? 0.004 : undefined });
  deepEqual([sentAfter(pages, 1.2).slice(1), complaints(pages)], [[0, 0], [1, 0, 0]]);
  ok(pages[0].lateness < RESERVE && pages[0].complaints[0] < 7.5, `${pages[0].lateness}`);
});

Deno.test("a parent that falls behind or leaves chunks out is left, within the reserve", () => {
  const gaps = (time) => time > 5 && Math.round(time / FRAME) % 10 === 0 ? undefined : 0.004;
  for (const link of [(time) => Math.max(0.004, (time - 5) / 5), (time) => Math.max(0.004, (time - 5) / 30), gaps]) {
    const pages = run({ link });
    deepEqual(complaints(pages), [1, 0, 0]);
    ok(pages[0].lateness < RESERVE + FRAME, `${pages[0].lateness}`);
  }
});

Deno.test("a source that pauses, comes in bursts or begins a new run costs the gateway nothing", () => {
  const pauses = (time) => time > 5 && time < 6 ? 6 : time > 10 ? time + 1.5 : time;
  for (const source of [{ made: pauses }, { made: (time) => Math.ceil(time * 2) / 2 }, { secondRun: 200 }]) {
    const pages = run(source.secondRun ? { ...source, made: (time) => time + (time >= 200 * FRAME ? 0.5 : 0) } : source);
    deepEqual([sentAfter(pages, 1.6), complaints(pages)], [[0, 0, 0], [0, 0, 0]]);
    ok(pages.every(({ requests }) => requests < 5 * 20));
  }
});

Deno.test("pages that have waited for the start take nothing from the gateway", () => {
  deepEqual(sentAfter(run({ opens: -0.5 }), -1), [0, 0, 0]);
});

Deno.test("a queue on the site's uplink does not bring all pages back to it", () => {
  const pages = run({ path: (now) => now < 5 ? 0.01 : 0.4 });
  deepEqual([sentAfter(pages, 6), complaints(pages)], [[0, 0, 0], [0, 0, 0]]);
});

Deno.test("a parent that is ahead of the page's own connection takes over", () => {
  const pages = run({ path: () => 0.8, link: () => -0.79 });
  equal(sentAfter(pages, 3)[0] + complaints(pages)[0], 0);
});

Deno.test("a page that has asked to play parks only after the answer, and always ends parking when its parent leaves", () => {
  const requests = [], upstream = new Upstream({ request: (request) => requests.push(request), chunk: () => {} });
  upstream.begin(7, 0);
  upstream.attach(0.12, 0, true);
  upstream.noteRequest();
  upstream.takeFromParent({ run: 7, number: 0, isKeyframe: true, mediaTime: 0, bytes: [0] }, 1);
  upstream.begin(7, 1);
  upstream.detach();
  deepEqual(requests, [{ type: "resume", run: 7, from: undefined, hold: 0 }]);
});
