// @ts-check
// Tells a parent that has no chunks from one that has stopped, by pings. Times are in seconds.
// A parent answers from a hidden tab too, where its timers could not keep up a heartbeat.

/**
 * @typedef {object} LivenessListener
 * @property {() => void} ping
 * @property {() => void} overdue The first ping is unanswered.
 * @property {() => void} silent So are several. It is repeated.
 */

/** How late a chunk may be before the first ping, and how long the answer to that may take. */
const CHUNK_TIMEOUT = 0.06, ANSWER_TIMEOUT = 0.06;
const PING_INTERVAL = 0.3, PING_LIMIT = 4;
/** After so long without a chunk, pings are rarer. */
const IDLE_TIME = 3, IDLE_INTERVAL = 1;

export class Liveness {
  /** How late a chunk is when its parent is overdue. */
  static TIMEOUT = CHUNK_TIMEOUT + ANSWER_TIMEOUT;
  /** When `advance` must be called. */
  deadline = Infinity;
  #listener;
  #pingCount = 0;
  #chunkTime = -Infinity;
  #mediaTime = 0;
  /** The time between chunks. */
  #interval = 0.04;

  /** @param {LivenessListener} listener */
  constructor(listener) {
    this.#listener = listener;
  }

  /**
   * Anything has come from the parent.
   * @param {number} now
   */
  noteMessage(now) {
    this.#pingCount = 0;
    this.deadline = now + (now - this.#chunkTime > IDLE_TIME ? IDLE_INTERVAL : PING_INTERVAL);
  }

  /**
   * @param {number} mediaTime
   * @param {number} now
   */
  noteChunk(mediaTime, now) {
    const step = mediaTime - this.#mediaTime;
    if (step > 0 && step < PING_INTERVAL) this.#interval = step;
    this.#mediaTime = mediaTime;
    this.#chunkTime = now;
    this.deadline = now + this.#interval + CHUNK_TIMEOUT;
  }

  /**
   * It counts pings and not time, so that a page that was frozen itself blames nobody.
   * @param {number} now
   */
  advance(now) {
    if (now < this.deadline) return;
    const unanswered = this.#pingCount++;
    this.deadline = now + (unanswered === 0 ? ANSWER_TIMEOUT : PING_INTERVAL);
    this.#listener.ping();
    if (unanswered === 1) this.#listener.overdue();
    if (unanswered > 0 && unanswered % PING_LIMIT === 0) this.#listener.silent();
  }
}
