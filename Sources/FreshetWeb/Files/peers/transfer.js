// @ts-check
// Chunks on a data channel: cut into messages by the parent, and joined and verified by the child.
import { parseChunk, SIGNATURE_SIZE } from "../player/chunk.js";

/** @import { Chunk } from "../player/chunk.js" */
/** @typedef {"unreachable" | "slow" | "closed" | "forged"} LinkFailure */

/** The most bytes of a message. Its first is 1 if more of the chunk follow, and else 0. */
const MESSAGE_LIMIT = 65536;
/** The most bytes that wait to be verified, and to be sent. */
const QUEUE_LIMIT = 48 << 20;
/** A channel is given no further chunk while it holds so many bytes. Browsers close one that holds too many. */
const CHANNEL_LIMIT = 1 << 20;
/** A child is too slow when its queue has not been empty, nor become shorter, for so many seconds. */
const QUEUE_SECONDS = 3;
/** Fewer bytes count as empty, since the channel also carries text messages. */
const EMPTY_SIZE = 1024;

/** The newest chunk of each recent run. */
class NewestChunks {
  /** @type {Map<number, number>} */
  #numbers = new Map();

  /**
   * False when `chunk` or a later one was added before.
   * @param {Chunk} chunk
   */
  add({ run, number }) {
    if (number <= (this.#numbers.get(run) ?? -1)) return false;
    this.#numbers.set(run, number);
    if (this.#numbers.size > 64) this.#numbers.delete([...this.#numbers.keys()][0]);
    return true;
  }
}

export class ChunkSender {
  #channel;
  #newest = new NewestChunks();
  /** @type {Chunk[]} */
  #queue = [];
  #queueSize = 0;
  /** When the queue was last empty or found shorter, and its bytes then. */
  #progress = { time: 0, size: 0 };

  /** @param {{ bufferedAmount: number, send: (message: Uint8Array<ArrayBuffer>) => void }} channel */
  constructor(channel) {
    this.#channel = channel;
  }

  /**
   * Queues those of `chunks` that the child lacks and can verify, and sends what fits. False when it is too slow.
   * @param {Chunk[]} chunks
   * @param {number} now
   */
  send(chunks, now) {
    const before = this.#size;
    for (const chunk of chunks) {
      if (!chunk.isSigned || !this.#newest.add(chunk)) continue;
      this.#queue.push(chunk);
      this.#queueSize += chunk.bytes.length;
    }
    // A parent that is new itself passes its backlog on as that comes.
    if (now - this.#progress.time < 1) this.#progress.size = Math.max(this.#progress.size, this.#size);
    const isDue = now - this.#progress.time > QUEUE_SECONDS;
    if (before < EMPTY_SIZE || (isDue && before < this.#progress.size)) this.#progress = { time: now, size: this.#size };
    else if (isDue || this.#size > QUEUE_LIMIT) return false;
    while (this.#queue.length > 0 && this.#channel.bufferedAmount < CHANNEL_LIMIT) this.#write(this.#queue.splice(0, 1)[0]);
    return true;
  }

  get #size() {
    return this.#queueSize + this.#channel.bufferedAmount;
  }

  /** @param {Chunk} chunk */
  #write({ bytes }) {
    this.#queueSize -= bytes.length;
    for (let start = 0; start < bytes.length; start += MESSAGE_LIMIT - 1) {
      const part = bytes.subarray(start, start + MESSAGE_LIMIT - 1), message = new Uint8Array(part.length + 1);
      message[0] = start + part.length < bytes.length ? 1 : 0;
      message.set(part, 1);
      this.#channel.send(message);
    }
  }
}

export class ChunkReceiver {
  #key;
  #listener;
  /** @type {Uint8Array<ArrayBuffer>[]} */
  #parts = [];
  #waitingSize = 0;
  #newest = new NewestChunks();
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
    if (!isAuthentic || !this.#newest.add(chunk)) return void this.#fail("forged");
    this.#listener.chunk(chunk);
  }

  /** @param {LinkFailure} failure */
  #fail(failure) {
    this.#hasFailed = true;
    this.#listener.failed(failure);
    return this.#turn;
  }
}
