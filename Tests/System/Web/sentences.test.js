import { equal, match } from "node:assert/strict";
import { sentence } from "../../../Sources/FreshetWeb/Files/player/sentences.js";

const say = (state, facts = {}) =>
  sentence({ status: state && { state, reason: "it is busy" }, isConnected: true, undecodable: [], hasMedia: true, ...facts });
const undecodable = [{ kind: "video", name: "HEVC" }];

Deno.test("each reason for no picture has a sentence", () => {
  equal(say("live"), "");
  equal(say("live", { undecodable }), "");
  match(say(undefined), /^Connecting/);
  match(say("live", { hasMedia: false }), /^Starting/);
  match(say("live", { isFrozen: true }), /has stopped/);
  match(say("live", { isFrozen: true, isUplinkFull: true }), /is full/);
  match(say("live", { isFrozen: true, isUplinkFull: true, hasDeclined: true }), /Turn sharing on/);
  match(say("waiting"), /has not begun/);
  match(say("waiting", { hasPlayed: true }), /has paused or ended/);
  match(say("away"), /has paused or ended/);
  match(say("live", { isConnected: false }), /Reconnecting/);
  equal(say("live", { isConnected: false, refusal: "the link has expired" }), "The link has expired.");
  equal(say("unavailable", { undecodable }), "This browser cannot decode the HEVC video, and it is busy.");
  match(say("live", { undecodable, isHopeless: true }), /HEVC video\. Try another/);
});

Deno.test("nothing covers what is still to be played", () => {
  equal(say("ended", { isPlayingOn: true }), "");
});

Deno.test("the end stays when the server has gone", () => {
  equal(say("ended", { isConnected: false }), "The programme has ended.");
});
