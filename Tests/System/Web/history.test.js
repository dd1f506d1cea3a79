import { deepEqual, equal } from "node:assert/strict";
import { axisTop, CounterSeries, Series } from "../../../Sources/FreshetWeb/Files/dashboard/history.js";

Deno.test("a series keeps a minute, and does not join points across a gap", () => {
  const series = new Series();
  for (const [time, value] of [[0, 99], [10, 0], [13, 5], [70, 10]]) series.add(time, value);
  equal(series.peak, 10);
  equal(series.paths(70, 10).line, "M0.0,100.0 5.0,50.0M100.0,0.0");
  deepEqual([series.at(12)?.value, series.at(40)], [5, undefined]);
});

Deno.test("a counter grows by the server's clock, also over a restart and a stop", () => {
  const series = new CounterSeries();
  const samples = [[0, 50, 900], [1, 52, 910], [2, 52, 910], [3, 1, 0], [4, 2, 3], [7, 2, 3]];
  for (const sample of samples) series.addTotal(...sample);
  deepEqual(series.points, [{ time: 1, value: 5 }, { time: 4, value: 3 }, { time: 7, value: 0 }]);
});

Deno.test("an axis ends at a round number", () => {
  deepEqual([4, 4.1, 95, 1e5, 2.1e6].map(axisTop), [4, 6, 100, 1e5, 3e6]);
});
