import { deepEqual, equal } from "node:assert/strict";
import { ChunkOrder, parseChunk } from "../../../Sources/FreshetWeb/Files/player/chunk.js";

// BrowserMessageTests has the same bytes.
const VECTOR = "01 01 00000007 00000002 00000000001e8480 00000000004c4b40 00000002 aabb cc";
const bytes = (hex) => Uint8Array.from(hex.match(/\w\w/g), (pair) => parseInt(pair, 16));

Deno.test("a chunk is read field by field", () => {
  deepEqual(parseChunk(bytes(VECTOR).buffer), {
    isInitialization: false,
    isKeyframe: true,
    isRecoveryPoint: false,
    isSigned: false,
    isReplay: false,
    run: 7,
    number: 2,
    mediaTime: 2,
    gatewayTime: 5,
    video: bytes("aabb"),
    audio: bytes("cc"),
    captions: undefined,
    bytes: bytes(VECTOR),
  });
});

Deno.test("captions are read from a box in front of the media, and a damaged box has none", () => {
  const message = (json, size = json.length + 12) =>
    Uint8Array.from([...bytes(VECTOR).slice(0, 26), 0, 0, 0, 0, 0, 0, 0, size, ...new TextEncoder().encode(`freetext${json}moof`)]).buffer;
  deepEqual(parseChunk(message('[{"id":"CC1"}]')).captions, [{ id: "CC1" }]);
  for (const damaged of [message("[{"), message("[]", 200), message("[]", 4)]) equal(parseChunk(damaged).captions, undefined);
});

Deno.test("a flag marks the chunks of a replay", () => {
  const { isReplay, isKeyframe, isSigned } = parseChunk(bytes(VECTOR.replace("01 01", "01 09")).buffer);
  deepEqual([isReplay, isKeyframe, isSigned], [true, true, false]);
});

Deno.test("a message that is cut short or of another kind is ignored", () => {
  for (let size = 0; size < 32; size++) equal(parseChunk(bytes(VECTOR).slice(0, size).buffer), undefined);
  equal(parseChunk(bytes(VECTOR.replace("01", "09")).buffer), undefined);
});

Deno.test("chunks pass once, and after a gap from a keyframe on", () => {
  const order = new ChunkOrder(7);
  const passed = (numbers, run = 7) => numbers.filter((number) => order.accepts({ run, number, isKeyframe: number % 5 === 0 }));
  deepEqual(passed([4, 5, 6, 6, 5, 7, 9, 10, 11, 20, 21]), [5, 6, 7, 10, 11, 20, 21]);
  deepEqual(passed([25], 8), []);
  order.awaitKeyframe();
  deepEqual(passed([22, 23, 24, 25, 26]), [25, 26]);
  equal(order.next, 27);
});
