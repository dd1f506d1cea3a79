// @ts-check
// Where playback should be at each moment. Times are in seconds: `now` of the page's clock, positions of the media's.

/** The worst arrival is remembered for so long. */
const WINDOW = 6;
/** A longer wait is an outage, which says nothing about jitter. */
const OUTAGE = 2;
/** What stays buffered at the worst arrival: at least, and at most. Chromium stalls with 100 ms of sound left. */
const LEAST_MARGIN = 0.12, GREATEST_MARGIN = 2;
/** What a stall has added to the margin halves in this time. That doubles with each stall. */
const FIRST_HALF_LIFE = 15, LONGEST_HALF_LIFE = 600;
/** The reserve grows by so many seconds a second, which playback follows at a rate that nobody hears. */
const RESERVE_RATE = 0.015;

/** As close to the live edge as jitter and stalls allow. */
export class AdaptiveTarget {
  /**
   * For each arrival: how far the buffer's end was ahead of the clock before and after it, and how far the first was
   * below the best that had been seen.
   * @type {{ time: number, before: number, after: number, depth: number }[]}
   */
  #arrivals = [];
  #extraMargin = 0;
  #stallTime = 0;
  #halfLife = FIRST_HALF_LIFE / 2;
  #reserve = 0;
  /** How much later than usual a chunk may come, even if none has. */
  wantedReserve = 0;
  /** The part of that for which the first picture waits. */
  firstReserve = Infinity;
  /** How much of a delay that has occurred is kept, if that is more than the wanted reserve. */
  keptReserve = 0;
  /** Stalls so far. */
  stallCount = 0;
  /** How far playback may be from the target before it is steered. */
  tolerance = 0.03;

  /** A new timeline begins. What stalls have taught stays. */
  restart() {
    this.#arrivals = [];
  }

  /**
   * The end of the buffer has moved from `before` to `after`.
   * @param {number} now
   * @param {number} before
   * @param {number} after
   */
  noteArrival(now, before, after) {
    const depth = this.#best() - (before - now);
    this.#reserve = this.#nextReserve(now, after);
    if (depth > OUTAGE || this.#arrivals.length === 0) {
      this.#arrivals = [{ time: now, before: after - now, after: after - now, depth: 0 }];
      return;
    }
    this.#arrivals.push({ time: now, before: before - now, after: after - now, depth });
    while (now - this.#arrivals[0].time > WINDOW) this.#arrivals.shift();
  }

  /**
   * The reserve that an arrival allows without a pause. What comes early adds to it, and so does a delay that playback
   * has had to follow anyway.
   * @param {number} now
   * @param {number} after
   */
  #nextReserve(now, after) {
    const last = this.#arrivals.at(-1);
    if (!last || this.wantedReserve === 0) return Math.min(this.wantedReserve, this.firstReserve);
    const gain = Math.max(0, after - now - this.#best());
    const { worst, prompt } = this.#leads();
    const grown = Math.min(this.wantedReserve, this.#reserve + gain + (now - last.time) * RESERVE_RATE);
    const kept = Math.min(Math.max(this.wantedReserve, this.keptReserve), Math.max(this.#reserve, prompt - worst));
    return Math.max(grown, kept);
  }

  /**
   * Playback has stalled with `ahead` still buffered, which is about what the browser and its sound output need.
   * @param {number} now
   * @param {number} ahead
   */
  noteStall(now, ahead) {
    this.stallCount++;
    this.#raiseMargin(now, Math.max(this.margin(now) * 1.5 + 0.02, Math.min(ahead, 0.4) + 0.05));
  }

  /**
   * Playback gets no closer to the buffer's end than `ahead`.
   * @param {number} now
   * @param {number} ahead
   */
  noteUnderrun(now, ahead) {
    this.#raiseMargin(now, Math.max(this.margin(now), Math.min(ahead, 0.4) + 0.02));
  }

  /**
   * @param {number} now
   * @param {number} margin
   */
  #raiseMargin(now, margin) {
    this.#extraMargin = Math.min(margin, GREATEST_MARGIN) - LEAST_MARGIN;
    this.#halfLife = Math.min(this.#halfLife * 2, LONGEST_HALF_LIFE);
    this.#stallTime = now;
  }

  /** @param {number} now */
  margin(now) {
    return LEAST_MARGIN + this.#extraMargin * 0.5 ** ((now - this.#stallTime) / this.#halfLife);
  }

  /**
   * @param {number} now
   * @returns {number | undefined}
   */
  position(now) {
    if (this.#arrivals.length === 0) return undefined;
    const { worst, prompt } = this.#leads();
    // A chunk that has used the reserve must not move the target.
    return now + Math.min(worst, prompt - this.#reserve) - this.margin(now);
  }

  /** How far the buffer's end has been ahead of the clock before an arrival: at the worst, and before one without a delay. */
  #leads() {
    // The chunks since the last keyframe come at once. They are early against the best before them, not late.
    const best = this.#best();
    const leads = this.#arrivals.map(({ before, depth }) => Math.min(best, Math.max(before, best - depth)));
    const durations = this.#arrivals.map(({ before, after }) => after - before).sort((a, b) => a - b);
    return { worst: Math.min(...leads), prompt: best - durations[Math.floor(durations.length / 2)] };
  }

  #best() {
    return this.#arrivals.reduce((best, { after }) => Math.max(best, after), -Infinity);
  }
}

/** A fixed time after the gateway's time for each frame, so that screens agree; later where chunks come too late for that. */
export class FixedTarget extends AdaptiveTarget {
  #delay;
  /** Media time minus the page's time, at the gateway. @type {number | undefined} */
  #offset;

  /** @param {number} delay */
  constructor(delay) {
    super();
    this.#delay = delay;
    this.tolerance = 0.012;
  }

  /** @override */
  restart() {
    super.restart();
    this.#offset = undefined;
  }

  /**
   * The gateway has `mediaTime` at the page's time `time`.
   * @param {number} mediaTime
   * @param {number} time
   */
  noteGatewayTime(mediaTime, time) {
    this.#offset = mediaTime - time;
  }

  /**
   * @override
   * @param {number} now
   */
  position(now) {
    const latest = super.position(now);
    return this.#offset === undefined || latest === undefined ? undefined : Math.min(now + this.#offset - this.#delay, latest);
  }
}

/**
 * The seconds that `?delay=` asks for, in milliseconds; undefined without it. Throws an Error with a sentence.
 * @param {string | null} text
 */
export function parseDelay(text) {
  if (text === null) return undefined;
  const milliseconds = /^\d+(ms)?$/.test(text) ? parseInt(text) : NaN;
  if (milliseconds >= 100 && milliseconds <= 30000) return milliseconds / 1000;
  throw new Error("The delay in this link must be from 100 to 30000 milliseconds.");
}
