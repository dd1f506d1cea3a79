import { deepEqual, equal } from "node:assert/strict";
import { Codecs } from "../../../Sources/FreshetWeb/Files/player/codecs.js";

const video = (codec) => ({ kind: "video", name: "", codec }), audio = (codec) => ({ kind: "audio", name: "", codec });
const browser = () => new Codecs((type) => /^video\/mp4; codecs="avc1|^audio\/mp4; codecs="mp4a/.test(type));
const source = [video("avc1.64001f"), audio("mp4a.40.2")];

Deno.test("only what the browser lacks is transcoded", () => {
  const sources = [source, [source[0], audio("ac-3")], [audio(null)], [video("hvc1.1.2.L93.B0"), source[1]], [video(null)]];
  deepEqual(sources.map((tracks) => browser().transcoding(tracks)), ["off", "audio", "audio", "all", "all"]);
});

Deno.test("a codec that fails again and again is transcoded, and the result is still tried", () => {
  for (const [message, transcoding] of [["Failed to send audio packet", "audio"], ["", "all"]]) {
    const codecs = browser();
    for (let count = 0; count < 3; count++) {
      equal(codecs.transcoding(source), "off");
      codecs.noteFailure(source, { message, hasPlayed: false });
    }
    equal(codecs.transcoding(source), transcoding);
    deepEqual(codecs.undecodable(source, true), []);
  }
});

Deno.test("damage in a stream that plays is no reason to transcode", () => {
  const codecs = browser();
  for (let count = 0; count < 20; count++) codecs.noteFailure(source, { message: "video", hasPlayed: count % 2 === 0 });
  equal(codecs.transcoding(source), "off");
});
