// @ts-check
// Tells the gateway how many bytes of chunks and padding have arrived. It measures the site's uplink by that.
import { now } from "./clock.js";

/** @import { Chunk } from "./chunk.js" */

/** One follows after so many seconds, of the clock or of the stream. */
const INTERVAL = 0.19;
/** In a replay, one also follows after so many bytes. The gateway lets few be on their way. */
const REPLAY_BYTES = 8 << 10;

export class Acknowledgements {
  /** The gateway has named the feature. */
  isOn = false;
  #bytes = 0;
  #acknowledgedBytes = 0;
  #time = -Infinity;
  #mediaTime = -Infinity;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #request;

  /** @param {(request: object) => void} request */
  constructor(request) {
    this.#request = request;
  }

  /**
   * @param {number} size
   * @param {Chunk} [chunk] None for padding.
   */
  note(size, chunk) {
    this.#bytes += size;
    if (!this.isOn) return;
    const mediaTime = chunk?.mediaTime ?? this.#mediaTime;
    // A keyframe is the longest burst, and so shows the link's rate best.
    const isKeyframe = chunk?.isKeyframe && chunk.video.length > 0;
    const isDue = now() - this.#time >= INTERVAL || mediaTime - this.#mediaTime >= INTERVAL;
    if (isKeyframe || isDue || (chunk?.isReplay && this.#bytes - this.#acknowledgedBytes >= REPLAY_BYTES)) this.#send(mediaTime);
    else this.#timer ??= setTimeout(() => this.#send(mediaTime), 2 * INTERVAL * 1000);
  }

  /** The connection has ended. */
  reset() {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.isOn = false;
    this.#bytes = this.#acknowledgedBytes = 0;
  }

  /** @param {number} mediaTime */
  #send(mediaTime) {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#time = now();
    this.#mediaTime = mediaTime;
    this.#acknowledgedBytes = this.#bytes;
    this.#request({ type: "received", bytes: this.#bytes });
  }
}
