import { deepEqual, equal, throws } from "node:assert/strict";
import { distanceText, parseMoment, Spans } from "../../../Sources/FreshetWeb/Files/player/spans.js";

const spanOf = ([from, to, backup]) => ({ from: from * 1000, to: to && to * 1000, backup });
const spansOf = (list, now, rewind = 1e6) => new Spans({ rewind: rewind * 1000, spans: list.map(spanOf) }, now);

Deno.test("the bar reaches from the window's start to now", () => {
  const spans = spansOf([[0, 50], [100]], 1000, 600);
  deepEqual([spans.start, spans.end, spans.fraction(700), spans.timeAt(0.25)], [400, 1000, 0.5, 550]);
});

Deno.test("a long gap takes little of the bar, and a place in it is its end", () => {
  const spans = spansOf([[0, 100], [100_000, 100_100]], 200_000);
  deepEqual(spans.parts.map(({ from, to }) => [from, to]), [[0, 100 / 208], [108 / 208, 1]]);
  deepEqual([spans.timeAt(0.5), spans.next(500), spans.next(100_100)], [100_000, 100_000, undefined]);
});

Deno.test("a key moves by recorded seconds, and stops at the ends", () => {
  const spans = spansOf([[0, 100], [500, 600]], 700);
  deepEqual([[505, -10], [95, 10], [5, -10], [595, 10]].map(([time, step]) => spans.moved(time, step)), [95, 505, 0, 600]);
});

Deno.test("the replay begins with the last programme, across its short outages", () => {
  equal(spansOf([[0, 100], [5000, 5100], [5160, 5200]], 6000).programmeStart, 5000);
});

Deno.test("the backup is no programme", () => {
  equal(spansOf([[0, 100], [100, 280, true], [5000, 5010, true], [5010, 5100], [5100, 5200, true]], 6000).programmeStart, 5010);
  equal(spansOf([[0, 2], [2, 100, true]], 6000).programmeStart, undefined);
});

Deno.test("marks stand at full local hours, as many as there is space for", () => {
  const start = new Date(2030, 4, 17, 9, 20).getTime() / 1000;
  const hours = (spans, share) => spans.hours(share).map((time) => new Date(time * 1000).getHours());
  const day = spansOf([[start]], start + 86_400);
  equal(hours(day, 0.01).length, 24);
  deepEqual(hours(day, 0.2), [12, 18, 0, 6]);
  deepEqual(hours(spansOf([[start]], start + 7 * 86_400), 0.2).filter((hour) => hour !== 0), []);
  deepEqual(hours(spansOf([[start, start + 3600], [start + 5 * 3600]], start + 6 * 3600), 0.01), [10, 15]);
});

Deno.test("the distance from live has its two largest units", () => {
  deepEqual([0, 59.6, 3725, 90_000].map(distanceText), ["0 s behind", "1 min 0 s behind", "1 h 2 min behind", "1 d 1 h behind"]);
});

Deno.test("a link's time needs its zone", () => {
  equal(parseMoment("1970-01-01T02:00:10.5+02:00"), 10.5);
  equal(parseMoment("1970-01-01 02:00:10+0200"), 10);
  equal(parseMoment(null), undefined);
  for (const text of ["", "10", "2030-01-01T10:00:00", "2030-13-01T10:00:00Z"]) throws(() => parseMoment(text), /zone/);
});
