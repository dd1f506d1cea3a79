import { equal } from "node:assert/strict";
import { ClockOffset } from "../../../Sources/FreshetWeb/Files/player/clock.js";

Deno.test("the quickest of the recent answers gives the offset", () => {
  const clock = new ClockOffset();
  equal(clock.toLocal(100), undefined);
  clock.add(0, 100.5, 4);
  clock.add(10, 110.5, 11);
  clock.add(20, 120.5, 23);
  equal(clock.toLocal(130), 30);
  for (let time = 30; time < 130; time += 10) clock.add(time, time + 102, time + 2);
  equal(clock.toLocal(231), 130);
});
