import { deepEqual, equal } from "node:assert/strict";
import { Poller } from "../../../Sources/FreshetWeb/Files/dashboard/poller.js";

Deno.test("a hidden page asks nothing, drops the answers that are under way, and asks again when it is shown", async () => {
  const page = Object.assign(new EventTarget(), { hidden: true }), turns = [], answer = Promise.withResolvers();
  const setHidden = (hidden) => Object.assign(page, { hidden }).dispatchEvent(new Event("visibilitychange"));
  const poller = new Poller((isCurrent) => (turns.push(isCurrent), answer.promise), page);
  await poller.refresh();
  equal(turns.length, 0);
  setHidden(false);
  const second = poller.refresh();
  deepEqual(turns.map((isCurrent) => isCurrent()), [false, true]);
  setHidden(true);
  answer.resolve();
  await second;
  deepEqual(turns.map((isCurrent) => isCurrent()), [false, false]);
});
