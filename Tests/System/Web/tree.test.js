import { deepEqual, equal } from "node:assert/strict";
import { choose, describeMember, describeStarvation } from "../../../Sources/FreshetWeb/Files/dashboard/tree.js";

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

Deno.test("starved members are named with the cause", () => {
  const members = Array.from({ length: 8 }, (_, index) => ({ address: `a${index}`, explanation: "the uplink is full" }));
  members[0].explanation = undefined;
  members[1].explanation = "UDP may be blocked";
  equal(describeStarvation(members),
    "Nothing reaches a1: UDP may be blocked.\nNothing reaches a2, a3, a4, a5, a6 and 1 more: the uplink is full.");
  equal(describeStarvation(members.slice(0, 1)), "");
});
