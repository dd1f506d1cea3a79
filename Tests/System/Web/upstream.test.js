import { deepEqual } from "node:assert/strict";
import { Upstream } from "../../../Sources/FreshetWeb/Files/peers/upstream.js";

const chunk = (number, run = 1) => ({ run, number, isKeyframe: number % 10 === 0, mediaTime: number / 10, bytes: [0] });

/** A page that knows run 1, and a log of what it delivers and requests. */
function page(age = 0) {
  const log = [];
  const upstream = new Upstream({
    request: (request) => log.push(Object.values(request).join(" ").trim()),
    chunk: ({ number }) => log.push(number),
    age: () => age,
  });
  upstream.noteRun(1, false, () => {});
  const fromParent = (numbers, run) => numbers.forEach((number) => upstream.takeFromParent(chunk(number, run)));
  const fromGateway = (numbers, run) => numbers.forEach((number) => upstream.takeFromGateway(chunk(number, run), 0));
  return { upstream, log, fromParent, fromGateway };
}

Deno.test("the gateway is parked once the parent has caught up, and resumed at the next chunk", () => {
  const { upstream, log, fromParent, fromGateway } = page();
  fromGateway([0, 1, 2, 3, 4]);
  fromParent([0, 1]);
  upstream.noteParentAlive(0.1);
  deepEqual(log.splice(0), [0, 1, 2, 3, 4]);
  fromParent([2, 3, 4, 5]);
  upstream.detach();
  fromGateway([5, 6]);
  deepEqual(log, ["park 1", 5, "resume 1 6", 6]);
});

Deno.test("a parent that answers and has nothing is no reason for a copy", () => {
  const { upstream, log } = page();
  upstream.noteParentAlive(1);
  upstream.noteParentAlive(2);
  deepEqual(log, ["park 1"]);
});

Deno.test("a start and a gap wait for a keyframe, which must not be old", () => {
  const { log, fromParent } = page();
  fromParent([9, 10, 11, 13, 20, 10]);
  deepEqual(log, [10, "park 1", 11, 20]);
  const replayed = page(100);
  replayed.fromParent([0, 1]);
  deepEqual(replayed.log, []);
});

Deno.test("a parent's chunks wait until the gateway has described their run", () => {
  const { upstream, log, fromParent } = page();
  fromParent([0, 1], 2);
  upstream.noteRun(2, false, () => log.push("begin"));
  deepEqual(log, ["begin", 0, "park 2", 1]);
});

Deno.test("a page changes its rendition when its parent does", () => {
  const { upstream, log, fromParent } = page();
  fromParent([0]);
  upstream.noteRun(2, true, () => log.push("begin"));
  upstream.resume();
  fromParent([1]);
  fromParent([30, 31], 2);
  deepEqual(log, [0, "park 1", "resume 2", 1, "park 2", "begin", 30, 31]);
});

Deno.test("a root's child asks the gateway when the root falls behind, but not for a delay that the gateway has too", () => {
  const log = [];
  let age = 0;
  const upstream = new Upstream({ request: ({ type }) => log.push(type), chunk: () => {}, age: () => age });
  upstream.noteRun(1, false, () => {});
  upstream.takeFromParent(chunk(0), true);
  age = 1;
  for (const number of [1, 2]) upstream.takeFromParent(chunk(number), true);
  deepEqual(log, ["park", "resume"]);
  upstream.takeFromGateway(chunk(3), 0);
  for (const number of [3, 4, 5]) upstream.takeFromParent(chunk(number), true);
  deepEqual(log, ["park", "resume", "park"]);
});
