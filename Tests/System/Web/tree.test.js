import { deepEqual, equal } from "node:assert/strict";
import { choose, describeMember } from "../../../Sources/FreshetWeb/Files/dashboard/tree.js";

Deno.test("the member where damage begins is drawn, also below many others in trouble", () => {
  const members = Array.from({ length: 600 }, (_, member) => ({ member, role: "viewer", damaged: member < 500 }));
  Object.assign(members[599], { damaged: true, firstDamaged: true });
  const chosen = choose(members, ({ member }) => member === 599 ? members[598] : undefined);
  equal(chosen.length, 200);
  deepEqual(chosen.slice(-2).map(({ member }) => member), [598, 599]);
});

Deno.test("damage is written, and not only coloured", () => {
  const members = [{}, { damaged: true, lost: 3 }, { firstDamaged: true }, { role: "source", damaged: true }];
  deepEqual(members.map(describeMember), ["by parent", "damaged · lost 3", "DAMAGED FIRST", "source · damaged"]);
});
