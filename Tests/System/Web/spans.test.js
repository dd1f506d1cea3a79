import { deepEqual, equal, throws } from "node:assert/strict";
import { parseMoment, Spans } from "../../../Sources/FreshetWeb/Files/player/spans.js";

const spansOf = (list, now, rewind = 1e6) =>
  new Spans({ rewind: rewind * 1000, spans: list.map(([from, to]) => ({ from: from * 1000, to: to && to * 1000 })) }, now);

Deno.test("the bar reaches from the window's start to now", () => {
  const spans = spansOf([[0, 50], [100]], 1000, 600);
  deepEqual([spans.start, spans.end, spans.fraction(700), spans.timeAt(0.25)], [400, 1000, 0.5, 550]);
});

Deno.test("a long gap takes little of the bar, and a place in it is its end", () => {
  const spans = spansOf([[0, 100], [100_000, 100_100]], 200_000);
  deepEqual(spans.parts, [[0, 100 / 208], [108 / 208, 1]]);
  deepEqual([spans.timeAt(0.5), spans.next(500), spans.next(100_100)], [100_000, 100_000, undefined]);
});

Deno.test("a key moves by recorded seconds, and stops at the ends", () => {
  const spans = spansOf([[0, 100], [500, 600]], 700);
  deepEqual([[505, -10], [95, 10], [5, -10], [595, 10]].map(([time, step]) => spans.moved(time, step)), [95, 505, 0, 600]);
});

Deno.test("the replay begins with the last programme, across its short outages", () => {
  equal(spansOf([[0, 100], [5000, 5100], [5160, 5200]], 6000).programmeStart, 5000);
});

Deno.test("a link's time needs its zone", () => {
  equal(parseMoment("1970-01-01T02:00:10.5+02:00"), 10.5);
  equal(parseMoment("1970-01-01 02:00:10+0200"), 10);
  equal(parseMoment(null), undefined);
  for (const text of ["", "10", "2030-01-01T10:00:00", "2030-13-01T10:00:00Z"]) throws(() => parseMoment(text), /zone/);
});
