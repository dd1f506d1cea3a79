// @ts-check
// The last minute of a value, and its shape in a plot. Times are seconds of the page's clock.

export const SPAN_SECONDS = 60;
/** Points that are further apart are not joined: the page was hidden, or the server away. */
const GAP_SECONDS = 5;
/** If the server's clock for a channel has not advanced for so long, the channel does not run. */
const STOPPED_SECONDS = 2.5;

/** @typedef {{ time: number, value: number }} Point */

export class Series {
  /** @param {Point[]} points */
  constructor(points = []) {
    this.points = points;
  }

  /**
   * @param {number} time
   * @param {number} value
   */
  add(time, value) {
    this.points = [...this.points.filter((point) => time - point.time <= SPAN_SECONDS), { time, value }];
  }

  get peak() {
    return Math.max(0, ...this.points.map(({ value }) => value));
  }

  /**
   * The point at `time`, if there is one.
   * @param {number} time
   */
  at(time) {
    const distance = (/** @type {Point} */ point) => Math.abs(point.time - time);
    const near = this.points.filter((point) => distance(point) <= GAP_SECONDS / 2);
    return near.sort((a, b) => distance(a) - distance(b)).at(0);
  }

  /**
   * SVG paths in a box of 100 by 100, with `now` at the right and the value `top` at the top.
   * @param {number} now
   * @param {number} top
   */
  paths(now, top) {
    /** @type {string[][][]} */
    const runs = [];
    this.points.filter(({ time }) => now - time <= SPAN_SECONDS).forEach(({ time, value }, index, points) => {
      if (index === 0 || time - points[index - 1].time > GAP_SECONDS) runs.push([]);
      runs.at(-1)?.push([100 - (now - time) / SPAN_SECONDS * 100, 100 - value / top * 100].map((each) => each.toFixed(1)));
    });
    return {
      line: runs.map((run) => `M${run.join(" ")}`).join(""),
      area: runs.map((run) => `M${run[0][0]},100 ${run.join(" ")}V100Z`).join(""),
    };
  }
}

/** The growth of a counter per second. */
export class CounterSeries extends Series {
  /** @type {{ time: number, seconds: number, total: number } | undefined} */
  #last;

  /**
   * Takes the counter's `total` at `seconds` of the server's clock.
   * @param {number} time
   * @param {number} seconds
   * @param {number} total
   */
  addTotal(time, seconds, total) {
    const last = this.#last;
    if (seconds === last?.seconds) {
      if (time - last.time > STOPPED_SECONDS) this.add(time, 0);
      return;
    }
    this.#last = { time, seconds, total };
    // The clock goes back when the server or the channel starts again.
    if (last && seconds > last.seconds) this.add(time, Math.max(0, total - last.total) / (seconds - last.seconds));
  }
}

/**
 * The least round number that is not below `value`, and whose half is round too.
 * @param {number} value
 */
export function axisTop(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 3, 4, 6, 8].find((step) => step * power >= value) ?? 10) * power;
}
