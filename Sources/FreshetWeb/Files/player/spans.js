// @ts-check
// The recorded spans of a channel, and their places on the seek bar. Times are Unix seconds.

/**
 * @typedef {object} Recording As in the status, in milliseconds.
 * @property {number} [rewind]
 * @property {boolean} [backup] The live stream is the channel's backup.
 * @property {{ from: number, to?: number, backup?: boolean }[]} [spans]
 */

/** A gap takes at most this share of the recorded time on the bar, and all gaps together at most the second. */
const GAP_SHARE = 0.04, ALL_GAPS_SHARE = 0.5;
/** A longer gap separates two programmes. */
const PROGRAMME_GAP = 600;
/** The first seconds of the backup count as programme, up to so many. */
const BACKUP_DELAY = 3.5;
const HOUR = 3600;

export class Spans {
  /** Each with its position on the bar, in seconds. @type {{ from: number, to: number, place: number, isBackup: boolean }[]} */
  #spans = [];
  #length = 0;

  /**
   * @param {Recording} recording
   * @param {number} now The gateway's time.
   */
  constructor({ rewind = 0, spans = [] }, now) {
    const kept = spans
      .map(({ from, to = now * 1000, backup = false }) => {
        return { from: Math.max(from / 1000, now - rewind / 1000), to: to / 1000, isBackup: backup };
      })
      .filter(({ from, to }) => from < to);
    const total = kept.reduce((sum, { from, to }) => sum + to - from, 0);
    const widestGap = total * Math.min(GAP_SHARE, ALL_GAPS_SHARE / kept.length);
    for (const { from, to, isBackup } of kept) {
      this.#length += Math.min(from - (this.#spans.at(-1)?.to ?? from), widestGap);
      this.#spans.push({ from, to, place: this.#length, isBackup });
      this.#length += to - from;
    }
  }

  get isEmpty() {
    return this.#spans.length === 0;
  }

  get start() {
    return this.#spans[0]?.from ?? Infinity;
  }

  get end() {
    return this.#spans.at(-1)?.to ?? -Infinity;
  }

  /** Where the last programme begins; undefined if only the backup is recorded. */
  get programmeStart() {
    const spans = this.#spans.filter(({ from, to, isBackup }, index) => {
      return !isBackup && !(to - from < BACKUP_DELAY && this.#spans[index + 1]?.isBackup);
    });
    return spans.findLast(({ from }, index) => from - (spans[index - 1]?.to ?? -Infinity) > PROGRAMME_GAP)?.from;
  }

  /** The recorded parts of the bar, from 0 to 1. */
  get parts() {
    return this.#spans.map(({ from, to, isBackup }) => ({ from: this.fraction(from), to: this.fraction(to), isBackup }));
  }

  /**
   * Full hours of the viewer's time zone that are recorded, at even steps of at least `share` of the bar.
   * @param {number} share
   */
  hours(share) {
    const least = share * this.#length / HOUR;
    const step = [1, 3, 6, 12].find((hours) => hours >= least) ?? 24 * Math.ceil(least / 24);
    /** @type {number[]} */
    const times = [];
    for (const { from, to } of this.#spans) {
      // A date's fields follow summer time.
      const date = new Date(from * 1000);
      const day = Math.floor(Date.UTC(date.getFullYear(), date.getMonth(), date.getDate()) / 1000 / HOUR);
      for (let hour = -(day % step);; hour += step) {
        const time = new Date(date.getFullYear(), date.getMonth(), date.getDate(), hour).getTime() / 1000;
        if (time >= to) break;
        if (time >= from && time !== times.at(-1)) times.push(time);
      }
    }
    // Gaps are drawn short, so two may still be close.
    let last = -Infinity;
    return times.filter((time) => {
      const isApart = this.fraction(time) - last >= 0.9 * share;
      if (isApart) last = this.fraction(time);
      return isApart;
    });
  }

  /**
   * `time` if that is recorded, or else the next time that is; undefined after the end.
   * @param {number} time
   */
  next(time) {
    const span = this.#spans.find(({ to }) => time < to);
    return span && Math.max(time, span.from);
  }

  /**
   * The place of `time` on the bar, from 0 to 1.
   * @param {number} time
   */
  fraction(time) {
    const span = this.#spans.findLast(({ from }) => from <= time);
    return span ? (span.place + Math.min(time, span.to) - span.from) / this.#length : 0;
  }

  /**
   * The time at that place. In a gap, it is the gap's end.
   * @param {number} fraction
   */
  timeAt(fraction) {
    const place = fraction * this.#length;
    const span = this.#spans.find((each) => place <= each.place + each.to - each.from);
    return span ? span.from + Math.max(0, place - span.place) : this.end;
  }

  /**
   * The time that lies so many recorded `seconds` from `time`.
   * @param {number} time
   * @param {number} seconds
   */
  moved(time, seconds) {
    let rest = seconds + this.#spans.reduce((sum, { from, to }) => sum + Math.max(0, Math.min(time, to) - from), 0);
    for (const { from, to } of this.#spans) {
      if (rest < to - from) return from + Math.max(0, rest);
      rest -= to - from;
    }
    return this.end;
  }
}

/**
 * A time for the viewer, with its day unless that is today.
 * @param {number} time
 */
export function timeText(time) {
  const date = new Date(time * 1000);
  const day = date.toLocaleDateString(undefined, { month: "short", day: "numeric" });
  return `${date.toDateString() === new Date().toDateString() ? "" : `${day}, `}${date.toLocaleTimeString()}`;
}

/**
 * The label of an hour's mark. At midnight it is the day.
 * @param {number} time
 */
export function hourText(time) {
  const date = new Date(time * 1000);
  if (date.getHours() === 0) return date.toLocaleDateString(undefined, { month: "short", day: "numeric" });
  return date.toLocaleTimeString(undefined, { hour: "numeric", minute: "2-digit" });
}

/**
 * How far a picture is behind the live one, in its two largest units.
 * @param {number} seconds
 */
export function distanceText(seconds) {
  const whole = Math.max(0, Math.round(seconds));
  const parts = [[whole / 86400, "d"], [whole / HOUR % 24, "h"], [whole / 60 % 60, "min"], [whole % 60, "s"]]
    .map(([count, unit]) => ({ count: Math.floor(Number(count)), unit }));
  const shown = parts.slice(parts.findIndex(({ count, unit }) => count > 0 || unit === "s")).slice(0, 2);
  return `${shown.map(({ count, unit }) => `${count} ${unit}`).join(" ")} behind`;
}

/**
 * The time that `?at=` names; undefined without it. Throws an Error with a sentence.
 * @param {string | null} text
 */
export function parseMoment(text) {
  if (text === null) return undefined;
  const hasForm = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:?\d\d)$/i.test(text);
  // `Date.parse` is specified only for an offset with a colon.
  const standard = text.toUpperCase().replace(" ", "T").replace(/([+-]\d\d)(\d\d)$/, "$1:$2");
  const time = hasForm ? Date.parse(standard) : NaN;
  if (time >= 0 && time < 9e12) return time / 1000;
  throw new Error("The time in this link must have a zone, as in at=2030-05-17T14:30:00Z.");
}
