import { deepEqual, equal } from "node:assert/strict";
import { chooseTrack, trackLabels } from "../../../Sources/FreshetWeb/Files/player/captions.js";

const FILM = [{ id: "258", language: "de" }, { id: "259", language: "en" }, { id: "260", language: "en" }];
const EMBEDDED = [{ id: "CC1", language: null }, { id: "CC3", language: null }];

Deno.test("a choice names a language by any of its codes, and perhaps one of its tracks", () => {
  const cases = { off: undefined, de: "258", ger: "258", deu: "258", "en-GB": "259", "en:260": "260", "de:260": "258", fr: undefined };
  for (const [choice, id] of Object.entries(cases)) equal(chooseTrack(FILM, choice, [])?.id, id, choice);
  equal(chooseTrack(FILM, "<b>:", []), undefined);
});

Deno.test("on takes the viewer's language, or else the first track", () => {
  equal(chooseTrack(FILM, "on", ["fr", "en-US"]).id, "259");
  equal(chooseTrack(FILM, "on", ["fr"]).id, "258");
});

Deno.test("a track without a language stands for any, and is named by its channel", () => {
  deepEqual(["en", "cc3", "und:CC3"].map((choice) => chooseTrack(EMBEDDED, choice, []).id), ["CC1", "CC3", "CC3"]);
  deepEqual(trackLabels([...FILM, ...EMBEDDED, { id: "9", language: null }]), ["German", "English", "English 2", "CC1", "CC3", "Captions"]);
});
