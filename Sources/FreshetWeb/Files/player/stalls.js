// @ts-check
// For how long playback stands still while it should not. Times are in seconds.

/** A picture that stands for so long is frozen. */
const FREEZE_TIME = 1.5;

export class StallMeter {
  /** @type {{ time: number, position: number } | undefined} */
  #last;
  #standing = 0;
  #total = 0;

  get isFrozen() {
    return this.#standing >= FREEZE_TIME;
  }

  /**
   * @param {number} time
   * @param {number} position
   * @param {boolean} shouldPlay
   */
  note(time, position, shouldPlay) {
    const last = this.#last ?? { time, position };
    const elapsed = time - last.time;
    const played = Math.abs(position - last.position);
    // Steering slows playback by a fifth at most.
    const stalled = shouldPlay && played < elapsed * 0.7 ? elapsed - played : 0;
    this.#last = { time, position };
    this.#standing = stalled > 0 ? this.#standing + stalled : 0;
    this.#total += stalled;
  }

  /** The stalled time since the last call. */
  take() {
    const total = this.#total;
    this.#total = 0;
    return total;
  }
}
