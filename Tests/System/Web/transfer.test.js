import { deepEqual, equal, ok } from "node:assert/strict";
import { parseChunk } from "../../../Sources/FreshetWeb/Files/player/chunk.js";
import { ChunkReceiver, ChunkSender } from "../../../Sources/FreshetWeb/Files/peers/transfer.js";

const keys = () => crypto.subtle.generateKey("Ed25519", false, ["sign", "verify"]);
const gateway = await keys();

async function chunk(number, size = 100, { run = 7, key = gateway.privateKey, flags = 4 } = {}) {
  const bytes = Uint8Array.from({ length: size }, (_, index) => index < 30 ? 0 : index % 251), view = new DataView(bytes.buffer);
  bytes.set([1, flags]);
  view.setUint32(2, run);
  view.setUint32(6, number);
  bytes.set(new Uint8Array(await crypto.subtle.sign("Ed25519", key, bytes.subarray(0, -64))), size - 64);
  return parseChunk(bytes.buffer);
}

function messages(...chunks) {
  const sent = [], sender = new ChunkSender({ bufferedAmount: 0, send: (message) => sent.push(message) });
  for (const each of chunks) sender.send([each], 0);
  return sent;
}

async function received(sent) {
  const results = [];
  const receiver = new ChunkReceiver(Promise.resolve(gateway.publicKey), {
    chunk: (each) => results.push(each),
    failed: (failure) => results.push(failure),
  });
  await Promise.all(sent.map((message) => receiver.take(message.buffer ?? message)));
  return results;
}

Deno.test("chunks of any size arrive whole and in order, in messages of at most 64 KiB", async () => {
  const chunks = await Promise.all([900_000, 94, 65_535, 65_536, 131_070].map((size, number) => chunk(number, size)));
  const sent = messages(...chunks);
  ok(sent.every(({ length }) => length <= 65_536));
  deepEqual(await received(sent), chunks);
});

Deno.test("a change of any byte is found, and nothing passes after it", async () => {
  const [first, second] = [await chunk(0), await chunk(1)];
  for (let index = 0; index <= 100; index++) {
    const sent = messages(first, second);
    sent[0][index] ^= 1;
    deepEqual(await received(sent), ["forged"], `byte ${index}`);
  }
});

Deno.test("a replay, another key and text are forgeries", async () => {
  const [first, second, other] = [await chunk(0), await chunk(1), await chunk(0, 100, { run: 8 })];
  for (const again of [first, second]) {
    deepEqual(await received([...messages(first, second, other), ...messages(again)]), [first, second, other, "forged"]);
  }
  deepEqual(await received(messages(await chunk(0, 100, { key: (await keys()).privateKey }))), ["forged"]);
  deepEqual(await received(["text"]), ["forged"]);
  deepEqual(await received(Array(800).fill(new Uint8Array(65_536).fill(1))), ["slow"]);
});

Deno.test("a parent sends no chunk twice or unsigned, and gives up a child whose queue stays", async () => {
  const chunks = await Promise.all([0, 1, 2].map((number) => chunk(number, 2000)));
  equal(messages(chunks[1], chunks[0], chunks[1], await chunk(5, 100, { flags: 0 })).length, 1);
  const channel = { bufferedAmount: 70, send: ({ length }) => channel.bufferedAmount += length };
  const sender = new ChunkSender(channel);
  deepEqual(chunks.map((each, index) => sender.send([each], 100 + 2 * index)), [true, true, false]);
});

Deno.test("a long backlog is sent as the channel drains, and a child that catches up is kept", async () => {
  const chunks = await Promise.all([0, 1, 2, 3, 4].map((number) => chunk(number, 1 << 20)));
  let sentSize = 0;
  const channel = { bufferedAmount: 0, send: ({ length }) => channel.bufferedAmount += length };
  const sender = new ChunkSender(channel);
  for (let turn = 0; turn < 5; turn++) {
    ok(sender.send(turn === 0 ? chunks : [], 100 + 2 * turn) && channel.bufferedAmount < 2 << 20);
    sentSize += channel.bufferedAmount;
    channel.bufferedAmount = 0;
  }
  ok(sentSize > 5 << 20);
});
