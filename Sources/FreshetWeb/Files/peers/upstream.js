// @ts-check
// Merges the chunks of the gateway and of a parent, and decides when the gateway must send. Times are in seconds.

/** @import { Chunk } from "../player/chunk.js" */

/**
 * @typedef {object} UpstreamListener
 * @property {(request: object) => void} request For the gateway.
 * @property {(chunk: Chunk, isFromParent: boolean) => void} chunk Each once, and in order.
 * @property {() => void} parentIsLate
 */

/** How late the parent of a root's child may be. Each further level waits longer, so only the top of a branch asks. */
const FIRST_TIMEOUT = 0.12, LEVEL_TIMEOUT = 0.03;
/** A request to the gateway stands for so long at least. */
const LEAST_ASK = 0.02;
/** A parent is late when the gateway is ahead of it for so long, or fills in so often within `FILL_WINDOW`. */
const BEHIND_LIMIT = 2, FILL_LIMIT = 5, FILL_WINDOW = 10;
/** The most bytes of a parent's chunks that wait for a gap to be filled, or for their run to be described. */
const EARLY_LIMIT = 16 << 20;

export class Upstream {
  /** The number of the next chunk; undefined before the first of a run. @type {number | undefined} */
  #next;
  /** @type {number | undefined} */
  #run;
  /** How late the parent may be; undefined without one. @type {number | undefined} */
  #timeout;
  /** How old a chunk is at the gateway when a request comes because the parent is late, in milliseconds. */
  #hold = 0;
  #isParked = false;
  #askTime = -Infinity;
  /** @type {Chunk[]} */
  #early = [];
  #earlySize = 0;
  /** When the newest chunks first came, oldest first. @type {number[]} */
  #arrivals = [];
  #mediaTime = 0;
  /** The least of arrival minus media time since the gateway was parked. */
  #lead = Infinity;
  /** Since when the gateway has been ahead of the parent. @type {number | undefined} */
  #behindSince;
  /** When the gateway has begun to fill in, each recent time. @type {number[]} */
  #fills = [];
  /** The gateway has filled in since it was last resumed. */
  #hasFilled = false;
  #listener;
  /** The time between chunks. */
  #interval = 0.04;

  /** @param {UpstreamListener} listener */
  constructor(listener) {
    this.#listener = listener;
  }

  /**
   * How late the parent of a page at `depth` may be, where the gateway is `roundTrip` away.
   * @param {number} depth
   * @param {number} roundTrip
   */
  static timeout(depth, roundTrip) {
    return FIRST_TIMEOUT + (depth - 1) * (LEVEL_TIMEOUT + Math.min(roundTrip, LEVEL_TIMEOUT));
  }

  /** True once it has a chunk of the run. */
  get hasBegun() {
    return this.#next !== undefined;
  }

  get hasParent() {
    return this.#timeout !== undefined;
  }

  /** When `noteOverdue` must be called; undefined while the gateway sends. */
  get deadline() {
    return this.#isParked ? this.#mediaTime + this.#lead + this.#interval + (this.#timeout ?? 0) : undefined;
  }

  /** The page has asked the gateway to play, which ends parking. It must not begin again before the gateway has answered. */
  noteRequest() {
    [this.#isParked, this.#askTime] = [false, Infinity];
  }

  /**
   * The gateway has described `run`.
   * @param {number} run
   * @param {number} now
   */
  begin(run, now) {
    [this.#run, this.#next, this.#isParked, this.#arrivals, this.#behindSince] = [run, undefined, false, [], undefined];
    this.#askTime = -Infinity;
    if (this.#takeEarly(now)) this.#park(now);
  }

  /**
   * A link to a parent has opened.
   * @param {number} timeout
   * @param {number} roundTrip
   * @param {boolean} isLive
   */
  attach(timeout, roundTrip, isLive) {
    this.#hold = Math.round((timeout + roundTrip) * 1000);
    [this.#timeout, this.#behindSince, this.#fills] = [timeout, undefined, []];
    // Otherwise all who wait for the start would take its first chunks from the gateway.
    if (!isLive) this.#listener.request({ type: "resume", hold: this.#hold });
  }

  /** The link to the parent has ended. */
  detach() {
    if (this.#timeout === undefined) return;
    [this.#timeout, this.#early, this.#earlySize] = [undefined, [], 0];
    this.#resume(0);
  }

  /** @param {number} now */
  noteOverdue(now) {
    if (!this.#isParked) return;
    // The source may be the one that is late. Then the gateway holds the chunk, and the parent delivers it first.
    this.#resume(this.#hold);
    this.#askTime = now;
  }

  /**
   * @param {Chunk} chunk
   * @param {number} now
   */
  takeFromGateway(chunk, now) {
    if (this.#askTime === Infinity) this.#askTime = -Infinity;
    if (chunk.run !== this.#run || chunk.number < (this.#next ?? 0)) return;
    // A parent that has this chunk is ahead of the gateway's connection.
    const isParentAhead = this.#early.at(-1)?.run === chunk.run && chunk.number <= (this.#early.at(-1)?.number ?? 0);
    this.#deliver(chunk, false, now);
    if (this.#takeEarly(now)) return this.#park(now);
    if (this.#timeout === undefined || isParentAhead) return;
    if (!this.#isParked && now - (this.#behindSince ??= now) > BEHIND_LIMIT) this.#complain();
    else this.#noteFill(now);
  }

  /**
   * @param {Chunk} chunk It has been verified.
   * @param {number} now
   */
  takeFromParent(chunk, now) {
    if (this.#timeout === undefined) return;
    if (chunk.run === this.#run && chunk.number < (this.#next ?? 0)) {
      const arrival = this.#arrivals.at(chunk.number - (this.#next ?? 0)) ?? -Infinity;
      return now - arrival < this.#timeout / 2 ? this.#park(now) : undefined;
    }
    if (this.#early[0]?.run !== chunk.run || this.#earlySize > EARLY_LIMIT) [this.#early, this.#earlySize] = [[], 0];
    this.#early.push(chunk);
    this.#earlySize += chunk.bytes.length;
    if (this.#takeEarly(now)) return this.#park(now);
    if (!this.#isParked || chunk.run !== this.#run) return;
    // The parent has left chunks out.
    this.#resume(0);
    this.#noteFill(now);
  }

  /** @param {number} now */
  #noteFill(now) {
    if (this.#hasFilled) return;
    this.#hasFilled = true;
    this.#fills = [...this.#fills.filter((time) => now - time < FILL_WINDOW), now];
    if (this.#fills.length > FILL_LIMIT) this.#complain();
  }

  #complain() {
    [this.#behindSince, this.#fills] = [undefined, []];
    this.#listener.parentIsLate();
  }

  /**
   * Delivers those of the parent's chunks whose turn it is. True when that has used up all that it has sent.
   * @param {number} now
   */
  #takeEarly(now) {
    if (this.#early.length === 0 || this.#early[0].run !== this.#run) return false;
    if (this.#next === undefined) {
      const keyframe = this.#early.findLast(({ isKeyframe }) => isKeyframe);
      if (!keyframe) return false;
      this.#next = keyframe.number;
    }
    let isLevel = false;
    while (this.#early.length > 0 && this.#early[0].number <= this.#next) {
      const [chunk] = this.#early.splice(0, 1);
      this.#earlySize -= chunk.bytes.length;
      isLevel = chunk.number >= this.#next - 1;
      if (chunk.number === this.#next) this.#deliver(chunk, true, now);
    }
    return isLevel && this.#early.length === 0;
  }

  /**
   * @param {Chunk} chunk
   * @param {boolean} isFromParent
   * @param {number} now
   */
  #deliver(chunk, isFromParent, now) {
    if (chunk.number !== this.#next) this.#arrivals = [];
    if (this.#arrivals.length > 0) this.#interval = Math.min(Math.max(chunk.mediaTime - this.#mediaTime, 0.01), 1);
    if (this.#arrivals.push(now) > 64) this.#arrivals.shift();
    [this.#next, this.#mediaTime] = [chunk.number + 1, chunk.mediaTime];
    this.#lead = Math.min(this.#lead, now - chunk.mediaTime);
    this.#listener.chunk(chunk, isFromParent);
  }

  /**
   * The parent delivers. How late its chunks are now is normal: the gateway's are no earlier.
   * @param {number} now
   */
  #park(now) {
    // A parent that is always just in time could otherwise fall behind without limit.
    if (this.#isParked || now - this.#askTime < LEAST_ASK) return;
    [this.#isParked, this.#behindSince, this.#lead] = [true, undefined, now - this.#mediaTime];
    this.#listener.request({ type: "park", run: this.#run, hold: this.#hold });
  }

  /** @param {number} hold */
  #resume(hold) {
    this.#isParked = this.#hasFilled = false;
    this.#listener.request({ type: "resume", run: this.#run, from: this.#next, hold });
  }
}
