import { deepEqual } from "node:assert/strict";
import { Health } from "../../../Sources/FreshetWeb/Files/dashboard/health.js";

Deno.test("a counter is marked for ten seconds after it has grown", () => {
  const health = new Health(), tones = (crc, now) => health.describe({ pat: 0, crc }, now).map((fact) => fact[2]);
  deepEqual(tones(3, 0), ["faint", "warning"]);
  deepEqual([tones(4, 1)[1], tones(4, 10)[1], tones(4, 11)[1]], ["bad", "bad", "warning"]);
});
