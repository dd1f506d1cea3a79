// @ts-check
// One request for the gateway's recording, and the chunks that it brings. Times are Unix seconds.
import { now } from "./clock.js";
import { RecentChunks } from "./recent.js";

/** @import { Chunk } from "./chunk.js" */
/** @import { Run } from "./feed.js" */
/** @import { KeptRun } from "./recent.js" */

/** The gateway is told the position at most so often, in seconds. */
const REPORT_INTERVAL = 0.4;

let lastID = 0;

export class ReplayRequest {
  id = ++lastID;
  chunks = new RecentChunks();
  /**
   * It is `waiting` until it can be sent, and `flowing` from its first keyframe on. Once it is `closed`, another request
   * may bring more; once it has `ended`, one would not.
   * @type {"waiting" | "sent" | "flowing" | "closed" | "ended"}
   */
  state = "waiting";
  time;
  /** @type {KeptRun | undefined} */
  #run;
  #reportTime = -Infinity;

  /** @param {number} time */
  constructor(time) {
    this.time = time;
  }

  get isPending() {
    return this.state === "waiting" || this.state === "sent";
  }

  get isOpen() {
    return this.isPending || this.state === "flowing";
  }

  /**
   * The message that asks for it.
   * @param {boolean} transcodesAudio
   */
  send(transcodesAudio) {
    this.state = "sent";
    return { type: "play", at: Math.round(this.time * 1000), replay: this.id, transcode: transcodesAudio ? "audio" : "off" };
  }

  /** The gateway has forgotten it. */
  interrupt() {
    this.#run = undefined;
    if (this.isOpen) this.state = this.isPending ? "waiting" : "closed";
  }

  /** @param {Run} run */
  begin({ run, tracks }) {
    this.#run = { run, tracks };
  }

  /**
   * Returns true for its first keyframe.
   * @param {Chunk} chunk
   */
  take(chunk) {
    const run = this.#run;
    if (chunk.run !== run?.run || !this.isOpen) return false;
    if (chunk.isInitialization) run.initialization = chunk;
    else this.chunks.append({ chunk, run, time: chunk.gatewayTime });
    const isFirst = this.isPending && chunk.isKeyframe;
    if (isFirst) this.state = "flowing";
    return isFirst;
  }

  /**
   * The message that tells the gateway of the picture's `position`, if one is due.
   * @param {number} position
   */
  report(position) {
    if (this.state !== "flowing" || now() - this.#reportTime < REPORT_INTERVAL) return undefined;
    this.#reportTime = now();
    return { type: "position", at: Math.round(position * 1000) };
  }
}
