// @ts-check
// Chunks on a data channel: cut into messages by the parent, and joined and verified by the child.
import { parseChunk, SIGNATURE_SIZE } from "../player/chunk.js";

/** @import { Chunk } from "../player/chunk.js" */
/** @typedef {"unreachable" | "slow" | "closed" | "forged"} LinkFailure */

/** The most bytes of a message. Its first is 1 if more of the chunk follow, and else 0. */
const MESSAGE_LIMIT = 65536;
/** The most bytes that wait on a link, to be sent or to be verified. */
const QUEUE_LIMIT = 8 << 20;
/** A child is too slow when its queue has not been empty for so many seconds. */
const QUEUE_SECONDS = 3;

export class ChunkSender {
  #channel;
  /** @type {Chunk | undefined} */
  #last;
  #emptyTime = 0;

  /** @param {{ bufferedAmount: number, send: (message: Uint8Array<ArrayBuffer>) => void }} channel */
  constructor(channel) {
    this.#channel = channel;
  }

  /**
   * Sends `chunk`, unless the child has it or cannot verify it. False when the child is too slow.
   * @param {Chunk} chunk
   * @param {number} now
   */
  send(chunk, now) {
    if (!chunk.isSigned || (chunk.run === this.#last?.run && chunk.number <= this.#last.number)) return true;
    const { bytes } = chunk, queued = this.#channel.bufferedAmount;
    if (queued === 0) this.#emptyTime = now;
    if (now - this.#emptyTime > QUEUE_SECONDS || queued + bytes.length > QUEUE_LIMIT) return false;
    this.#last = chunk;
    for (let start = 0; start < bytes.length; start += MESSAGE_LIMIT - 1) {
      const part = bytes.subarray(start, start + MESSAGE_LIMIT - 1), message = new Uint8Array(part.length + 1);
      message[0] = start + part.length < bytes.length ? 1 : 0;
      message.set(part, 1);
      this.#channel.send(message);
    }
    return true;
  }
}

export class ChunkReceiver {
  #key;
  #listener;
  /** @type {Uint8Array<ArrayBuffer>[]} */
  #parts = [];
  #waitingSize = 0;
  /** The newest number of each recent run. @type {Map<number, number>} */
  #newest = new Map();
  /** Settles when all chunks so far have been passed on. */
  #turn = Promise.resolve();
  #hasFailed = false;

  /**
   * @param {Promise<CryptoKey>} key The gateway's.
   * @param {{ chunk: (chunk: Chunk) => void, failed: (failure: LinkFailure) => void }} listener
   */
  constructor(key, listener) {
    this.#key = key;
    this.#listener = listener;
  }

  /**
   * Takes a message of the parent. The result settles when it has been dealt with.
   * @param {unknown} data
   */
  take(data) {
    if (this.#hasFailed) return this.#turn;
    if (!(data instanceof ArrayBuffer) || data.byteLength < 2) return this.#fail("forged");
    const message = new Uint8Array(data), isLast = message[0] === 0;
    if (!isLast && message.length !== MESSAGE_LIMIT) return this.#fail("forged");
    this.#parts.push(message.subarray(1));
    this.#waitingSize += message.length - 1;
    if (this.#waitingSize > QUEUE_LIMIT) return this.#fail("slow");
    if (!isLast) return this.#turn;
    const parts = this.#parts.splice(0), bytes = new Uint8Array(parts.reduce((size, part) => size + part.length, 0));
    parts.forEach((part, index) => bytes.set(part, index * (MESSAGE_LIMIT - 1)));
    const chunk = parseChunk(bytes.buffer);
    if (!chunk?.isSigned || chunk.isInitialization) return this.#fail("forged");
    // Verifications run side by side, and their results are taken in order.
    const verdict = this.#verify(bytes);
    return this.#turn = this.#turn.then(async () => this.#pass(chunk, await verdict));
  }

  /** @param {Uint8Array<ArrayBuffer>} bytes */
  async #verify(bytes) {
    const key = await this.#key.catch(() => undefined);
    return key && crypto.subtle.verify("Ed25519", key, bytes.subarray(-SIGNATURE_SIZE), bytes.subarray(0, -SIGNATURE_SIZE));
  }

  /**
   * @param {Chunk} chunk
   * @param {boolean | undefined} isAuthentic Undefined where this browser cannot tell.
   */
  #pass(chunk, isAuthentic) {
    this.#waitingSize -= chunk.bytes.length;
    if (this.#hasFailed || isAuthentic === undefined) return;
    if (!isAuthentic || chunk.number <= (this.#newest.get(chunk.run) ?? -1)) return void this.#fail("forged");
    this.#newest.set(chunk.run, chunk.number);
    if (this.#newest.size > 64) this.#newest.delete([...this.#newest.keys()][0]);
    this.#listener.chunk(chunk);
  }

  /** @param {LinkFailure} failure */
  #fail(failure) {
    this.#hasFailed = true;
    this.#listener.failed(failure);
    return this.#turn;
  }
}
