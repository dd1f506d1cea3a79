// @ts-check
// Brings playback to its target by the playback rate, and by seeking where that would take too long.

/** Seconds behind the target from which a seek is quicker. */
const SEEK_DISTANCE = 0.6;
/** The slowest and fastest rate: with sound, and without. */
const STRETCHED_RATES = [0.9, 1.15], SILENT_RATES = [0.8, 1.6];
/**
 * Time stretching keeps the pitch, but reads far enough ahead to empty a short buffer. Within so many seconds of the target
 * or of the margin the sound is resampled instead, by so little that the pitch hardly moves.
 */
const NEAR = 0.1, RESAMPLED_RATES = [0.98, 1.02];
/** The distance is averaged over about this many seconds, because `currentTime` moves in steps. */
const SMOOTHING = 0.1;

/**
 * @typedef {object} Situation All in seconds.
 * @property {number} now
 * @property {number} position
 * @property {number} target
 * @property {number} margin What should stay buffered.
 * @property {number} tolerance
 * @property {[number, number][]} ranges What is buffered; not empty.
 * @property {boolean} isAudible
 */

/** Notices playback that gains nothing by a higher rate. Firefox's sound then runs dry again and again, without an event. */
class UnderrunDetector {
  /** How much must have been gained, in seconds, before the real gain is judged. */
  static #EXPECTED = 0.08;
  /** @type {{ time: number, startLead: number, lead: number, expected: number } | undefined} */
  #trial;

  /**
   * Playback is at `position`, and has had `rate` since the last call. True when that was in vain.
   * @param {number} now
   * @param {number} position
   * @param {number} rate
   */
  note(now, position, rate) {
    const trial = this.#trial, lead = position - now;
    this.#trial = rate > 1 ? trial ?? { time: now, startLead: lead, lead, expected: 0 } : undefined;
    if (!trial || rate <= 1) return false;
    const elapsed = now - trial.time;
    trial.time = now;
    trial.lead += (lead - trial.lead) * Math.min(1, elapsed / SMOOTHING);
    // A new rate is heard only after the sound that is already on its way, so a high one counts no sooner.
    trial.expected += Math.min(rate - 1, 0.04) * elapsed;
    if (trial.expected < UnderrunDetector.#EXPECTED) return false;
    this.#trial = undefined;
    return Math.abs(trial.lead - trial.startLead) < trial.expected / 2;
  }
}

export class Steering {
  #underruns = new UnderrunDetector();
  #rate = 1;
  #distance = 0;
  #lastTime = -Infinity;
  #direction = 0;
  #seekTime = 0;
  /** How long the last seek took. A shorter distance is not worth another. */
  #seekCost = 0;
  #variesRate;

  /** @param {boolean} variesRate False where each change of the rate interrupts playback. */
  constructor(variesRate = true) {
    this.#variesRate = variesRate;
  }

  /**
   * A seek has ended.
   * @param {number} now
   */
  noteSeeked(now) {
    this.#seekCost = Math.min(now - this.#seekTime, 3);
  }

  /**
   * The playback rate from now on, where to seek to, if anywhere, and whether the sound has run dry unannounced. A
   * picture that stands must be steered again after `wait`.
   * @param {Situation} situation
   */
  decide(situation) {
    const hasUnderrun = this.#underruns.note(situation.now, situation.position, this.#rate);
    const decision = this.#choose(situation);
    this.#rate = decision.rate;
    return { ...decision, hasUnderrun };
  }

  /**
   * @param {Situation} situation
   * @returns {{ rate: number, keepsPitch?: boolean, seek?: number, wait?: number }}
   */
  #choose({ now, position, target, margin, tolerance, ranges, isAudible }) {
    const [start, end] = ranges.find(([, end]) => target < end) ?? ranges[ranges.length - 1];
    const reachable = Math.min(target, end - margin);
    const isStuck = !ranges.some(([from, to]) => position >= from - 0.002 && position < to - margin);
    const isBeforeGap = position < start - 0.002 && (isStuck || target >= start);
    const isBeyond = position > end + SEEK_DISTANCE;
    if (isBeforeGap || isBeyond || reachable - position > SEEK_DISTANCE + 2 * this.#seekCost) {
      [this.#seekTime, this.#lastTime] = [now, -Infinity];
      return { rate: 1, seek: Math.max(reachable, start) };
    }
    // Far ahead of the target, the picture stands still until its time.
    if (position - target > (this.#direction < -1 ? 0 : SEEK_DISTANCE / (this.#variesRate ? 3 : 1))) {
      [this.#direction, this.#lastTime] = [-2, -Infinity];
      return { rate: 0, wait: position - target };
    }
    if (!this.#variesRate) {
      this.#direction = 0;
      return { rate: 1 };
    }
    this.#distance += (reachable - position - this.#distance) * Math.min(1, (now - this.#lastTime) / SMOOTHING);
    this.#lastTime = now;
    // Each change of the rate may be heard, so it stays at 1 within the tolerance.
    if (this.#direction < -1 || this.#distance * this.#direction < tolerance / 5) this.#direction = 0;
    if (Math.abs(this.#distance) > tolerance) this.#direction = Math.sign(this.#distance);
    if (this.#direction === 0) return { rate: 1 };
    const keepsPitch = isAudible && Math.abs(this.#distance) > NEAR && end - position > margin + NEAR;
    const [slowest, fastest] = keepsPitch ? STRETCHED_RATES : isAudible ? RESAMPLED_RATES : SILENT_RATES;
    const [step, perDistance] = isAudible && !keepsPitch ? [0.01, 0.06] : [0.03, 0.03];
    const change = this.#direction * step * Math.ceil(Math.abs(this.#distance) / perDistance);
    return { rate: Math.min(Math.max(1 + change, slowest), fastest), keepsPitch };
  }
}
