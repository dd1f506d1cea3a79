import { deepEqual, equal } from "node:assert/strict";
import { describePage, FIRST_QUERY, lastOffset, overviewPath, sortedBy } from "../../../Sources/FreshetWeb/Files/dashboard/query.js";

Deno.test("clicks on a heading sort, reverse, and put trouble first again", () => {
  let query = { ...FIRST_QUERY, offset: 200 };
  const seen = ["title", "loss", "loss", "loss"].map((sort) => query = sortedBy(query, sort));
  deepEqual(seen.map(({ sort, order }) => `${sort} ${order}`), ["title asc", "loss desc", "loss asc", "trouble asc"]);
  equal(seen[0].offset, 0);
});

Deno.test("the path has the search as text, and no default", () => {
  equal(overviewPath(FIRST_QUERY), "api/overview?limit=100");
  const query = sortedBy({ ...FIRST_QUERY, search: "a+b &c" }, "loss");
  equal(overviewPath(query), "api/overview?search=a%2Bb%20%26c&sort=loss&order=desc&limit=100");
});

Deno.test("the last page is never empty", () => {
  deepEqual([0, 100, 101].map((total) => lastOffset(total, 100)), [0, 0, 100]);
  equal(describePage(1000, 1001, 100), "1,001–1,001 of 1,001");
});
