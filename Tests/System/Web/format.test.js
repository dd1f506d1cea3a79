import { deepEqual } from "node:assert/strict";
import { bitRate, localTime, percent, size } from "../../../Sources/FreshetWeb/Files/dashboard/format.js";

Deno.test("numbers are short, and a small loss is not written as none", () => {
  deepEqual([0, 0.00001, 0.04, 0.0999, 1].map(percent), ["0 %", "<0.1 %", "4.0 %", "10 %", "100 %"]);
  deepEqual([0, 1234, 999_600, 25e9].map(size), ["0 B", "1.2 kB", "1.0 MB", "25 GB"]);
  deepEqual([2e6, 1.5e9].map(bitRate), ["2.00 Mbit/s", "1.50 Gbit/s"]);
});

Deno.test("a time has its date unless that is today's", () => {
  const time = new Date(2026, 0, 5, 9, 3, 7).toISOString();
  deepEqual([5, 6].map((day) => localTime(time, new Date(2026, 0, day))), ["09:03:07", "2026-01-05 09:03:07"]);
});
