import { deepEqual, equal, throws } from "node:assert/strict";
import { checkName, fieldsOf, patchBetween, settingsOf } from "../../../Sources/FreshetWeb/Files/dashboard/settings.js";

const patchAfter = (settings, edits) => {
  const fields = fieldsOf(settings);
  return patchBetween(settingsOf(fields), settingsOf({ ...fields, ...edits }));
};

Deno.test("a setting that does not fit its field is among the other settings", () => {
  const settings = { source: ["a.ts", "b.ts"], title: "two\nlines", "on-demand": "30s", latency: 500 };
  const fields = fieldsOf({ ...settings, group: "News", to: "rtp://239.77.1.1:5004" });
  deepEqual([fields.source, fields.group, fields.to], ["", "News", "rtp://239.77.1.1:5004"]);
  deepEqual(JSON.parse(fields.other), settings);
});

Deno.test("a patch has only what the user has changed", () => {
  const settings = { source: "srt://a:1?passphrase=***", number: 7, to: "rtp://b:2", "on-demand": true, group: "x" };
  deepEqual(patchAfter(settings, {}), {});
  deepEqual(
    patchAfter(settings, { title: " News ", group: "", "on-demand": false, to: "rtp://b:2\n\nrtp://c:3\n" }),
    { title: "News", group: null, "on-demand": null, to: ["rtp://b:2", "rtp://c:3"] },
  );
});

Deno.test("a member that is removed from an inner object is removed by the patch", () => {
  const patch = patchAfter({ record: { output: "a.ts", streams: "v:0" } }, { other: '{"record": {"output": "a.ts"}}' });
  deepEqual(patch, { record: { streams: null } });
});

Deno.test("other settings that are no JSON object, or that repeat a field, are refused", () => {
  const fields = fieldsOf({ title: "News" });
  throws(() => settingsOf({ ...fields, other: "{" }), /not JSON/);
  throws(() => settingsOf({ ...fields, other: "[1]" }), /must be an object/);
  throws(() => settingsOf({ ...fields, other: '{"title": "x"}' }), /"title" is in its field/);
});

Deno.test("a name that would lead to another path is refused", () => {
  for (const name of ["", "..", "news/", "a b", "x".repeat(65)]) throws(() => checkName(name), /1 to 64/);
  equal(checkName("tele-5.hd_2"), undefined);
});
