import { deepEqual } from "node:assert/strict";
import { FIRST_QUERY } from "../../../Sources/FreshetWeb/Files/dashboard/query.js";
import { overviewOf } from "../../../Sources/FreshetWeb/Files/dashboard/streams.js";

const stream = (name, more) => ({ name, ended: false, epoch: 1, rate: 1000, viewers: 1, starvedMembers: 0, ...more });
const STREAMS = [stream("Show 10"), stream("Show 9", { ended: true }), stream("talk", { starvedMembers: 2, viewers: 5 })];
const names = (query) => overviewOf(STREAMS, { ...FIRST_QUERY, ...query }).channels.map(({ name }) => name);

Deno.test("streams are searched, filtered and sorted, with trouble first", () => {
  deepEqual(names({}), ["talk", "Show 10", "Show 9"]);
  deepEqual(names({ search: "sHOW", sort: "title" }), ["Show 9", "Show 10"]);
  deepEqual([names({ state: "trouble" }), names({ state: "ended" })], [["talk"], ["Show 9"]]);
});

Deno.test("the sums are of all streams, also of those that do not match", () => {
  const { counts, total, matched, viewers, bitRate } = overviewOf(STREAMS, { ...FIRST_QUERY, search: "talk" });
  deepEqual([counts, total, matched, viewers, bitRate], [{ trouble: 1, running: 1, ended: 1, degraded: 1 }, 3, 1, 7, 2e6]);
});
