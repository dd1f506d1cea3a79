// @ts-check
// A page's link to its parent. Times are in seconds.
import { now } from "../player/clock.js";
import { Link } from "./link.js";
import { Liveness } from "./liveness.js";
import { ChunkReceiver } from "./transfer.js";

/** @import { Chunk } from "../player/chunk.js" */
/** @import { LinkOwner, SigningKey } from "./peers.js" */
/** @import { Upstream } from "./upstream.js" */

/** A parent starves a page when its newest chunk is so old. Each level waits longer, so that its parent reports first. */
const STARVATION_AGE = 2, STARVATION_AGE_PER_LEVEL = 0.25;
/** So does one that leaves chunks out twice within this time. */
const GAP_WINDOW = 5;

export class ParentLink {
  link;
  depth;
  #owner;
  #upstream;
  #liveness;
  /** @type {SigningKey | undefined} */
  #key;
  /** Undefined until the parent has confirmed that its chunks are signed with the key. @type {ChunkReceiver | undefined} */
  #receiver;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #timerDeadline = Infinity;
  #subscriptionTime = Infinity;
  /** @type {Chunk | undefined} */
  #newest;
  #gapTimes = [-Infinity, -Infinity];

  /**
   * @param {string} stun The URL of the STUN server.
   * @param {number} depth
   * @param {Upstream} upstream
   * @param {LinkOwner} owner
   */
  constructor(stun, depth, upstream, owner) {
    this.depth = depth;
    this.#owner = owner;
    this.#upstream = upstream;
    this.#liveness = new Liveness({
      ping: () => {
        // A message is lost if it arrives before the other end of the channel has opened.
        if (!this.#receiver) this.#subscribe();
        this.link.send({ type: "ping" });
      },
      overdue: () => upstream.resume(),
      // The gateway decides whether the page gets another parent. Until then this one may return.
      silent: () => owner.request({ type: "failed", reason: "late" }),
    });
    this.link = new Link(stun, true, {
      signal: (signal) => owner.request({ type: "signal", ...signal }),
      opened: () => {
        owner.request({ type: "opened" });
        this.#subscribe();
        this.#noteMessage();
      },
      data: (data) => {
        this.#liveness.noteMessage(now());
        this.#receiver?.take(data);
      },
      message: (message) => this.#take(message),
      failed: owner.fail,
    });
  }

  /** @param {SigningKey} key */
  setKey(key) {
    this.#key = key;
    this.#receiver = undefined;
    this.#newest = undefined;
    this.#subscriptionTime = Infinity;
    if (this.link.isOpen) this.#subscribe();
  }

  /**
   * Tells the gateway if the parent starves this page. Only the gateway knows whether that is the parent's fault.
   * @param {(chunk: Chunk) => number} age
   */
  reportStarvation(age) {
    const limit = STARVATION_AGE + this.depth * STARVATION_AGE_PER_LEVEL;
    const isLate = now() - this.#subscriptionTime > limit && (!this.#newest || age(this.#newest) > limit);
    if (isLate || now() - this.#gapTimes[0] < GAP_WINDOW) this.#owner.request({ type: "starved" });
  }

  /** Pings the parent if that is due. */
  check() {
    this.#liveness.advance(now());
    this.#schedule();
  }

  close() {
    clearTimeout(this.#timer);
    this.#receiver = undefined;
    // Closing takes milliseconds, so the gateway is asked first.
    this.#upstream.detach();
    this.link.close();
  }

  #subscribe() {
    this.#subscriptionTime = Math.min(this.#subscriptionTime, now());
    this.link.send({ type: "subscribe", key: this.#key?.text, ...this.#upstream.position });
  }

  /** @param {Record<string, unknown>} message */
  #take({ type, key }) {
    this.#noteMessage();
    this.#upstream.noteParentAlive(now());
    if (type === "reconnected") this.#owner.reconnect();
    if (type !== "subscribed" || !this.#key || key !== this.#key.text || this.#receiver) return;
    /** @type {ChunkReceiver} */
    const receiver = new ChunkReceiver(this.#key.imported, {
      chunk: (chunk) => this.#receiver === receiver && this.#pass(chunk),
      failed: (failure) => this.#receiver === receiver && this.#owner.fail(failure),
    });
    this.#receiver = receiver;
  }

  /** @param {Chunk} chunk */
  #pass(chunk) {
    if (chunk.run === this.#newest?.run && chunk.number > this.#newest.number + 1) this.#gapTimes = [this.#gapTimes[1], now()];
    this.#newest = chunk;
    this.#liveness.noteChunk(chunk.mediaTime, now());
    this.#schedule();
    this.#upstream.takeFromParent(chunk, this.depth === 1);
  }

  #noteMessage() {
    this.#liveness.noteMessage(now());
    this.#schedule();
  }

  #schedule() {
    const { deadline } = this.#liveness;
    if (deadline >= this.#timerDeadline) return;
    clearTimeout(this.#timer);
    this.#timerDeadline = deadline;
    this.#timer = setTimeout(() => {
      this.#timerDeadline = Infinity;
      this.check();
    }, Math.ceil((deadline - now()) * 1000));
  }
}
