// @ts-check
// Plots of the last minute of a channel's rate, viewers, loss and repair.
import { bitRate, count } from "./format.js";
import { axisTop, CounterSeries, Series, SPAN_SECONDS } from "./history.js";
import { html, setText, svg } from "../player/page.js";

/** @import { Point } from "./history.js" */
/** @typedef {{ seconds: number, rate: number, lost: number, repaired: number }} Totals */

const BOX = { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": "true" };

/** @param {number} value */
const packets = (value) => `${value < 10 && value > 0 ? value.toFixed(1) : count(Math.round(value))}/s`;

/** A plot without axes. */
export const newSparkline = () => svg("svg", BOX, svg("path", { class: "area" }), svg("path", { class: "line" }));

/**
 * @param {Element} sparkline
 * @param {Series} series
 * @param {number} now
 * @param {number} top
 */
export function drawSparkline(sparkline, series, now, top) {
  const { area, line } = series.paths(now, top);
  sparkline.children[0].setAttribute("d", area);
  sparkline.children[1].setAttribute("d", line);
}

/** One plot. Its caption has the newest value and the peak, or the value under the pointer. */
class Plot {
  #value = html("strong");
  #note = html("span", { class: "faint" });
  #ticks = [html("span"), html("span"), html("span", {}, "0")];
  #sparkline = newSparkline();
  #cursor = svg("path", { class: "cursor" });
  #series = new Series();
  #now = 0;
  /** How many seconds ago the pointer is. @type {number | undefined} */
  #age;
  #scale;

  /**
   * @param {string} name
   * @param {string} label
   * @param {{ text: (value: number) => string, unit: number, least: number }} scale The axis counts in `unit` and
   *   reaches at least `least`, so that one lost packet does not fill the plot.
   */
  constructor(name, label, scale) {
    this.#scale = scale;
    this.#sparkline.append(this.#cursor);
    const times = [`−${SPAN_SECONDS} s`, `−${SPAN_SECONDS / 2} s`, "now"].map((text) => html("span", {}, text));
    this.element = html("figure", { class: `plot ${name}` },
      html("figcaption", {}, `${label} `, this.#value, " ", this.#note),
      html("div", { class: "values", "aria-hidden": "true" }, ...this.#ticks),
      this.#sparkline,
      html("div", { class: "times", "aria-hidden": "true" }, ...times));
    this.#sparkline.onpointermove = ({ clientX }) => {
      const { right, width } = this.#sparkline.getBoundingClientRect();
      this.#age = (right - clientX) / width * SPAN_SECONDS;
      this.#drawCaption();
    };
    this.#sparkline.onpointerleave = () => {
      this.#age = undefined;
      this.#drawCaption();
    };
  }

  /**
   * @param {Series} series
   * @param {number} now
   */
  draw(series, now) {
    [this.#series, this.#now] = [series, now];
    const { unit, least } = this.#scale, top = axisTop(Math.max(least, series.peak));
    setText(this.#ticks[0], count(top / unit));
    setText(this.#ticks[1], count(top / unit / 2));
    drawSparkline(this.#sparkline, series, now, top);
    this.#drawCaption();
  }

  #drawCaption() {
    const { text } = this.#scale, age = this.#age, series = this.#series;
    const point = age === undefined ? series.points.at(-1) : series.at(this.#now - age);
    setText(this.#value, point ? text(point.value) : "–");
    setText(this.#note, age === undefined ? `peak ${text(series.peak)}` : `${Math.round(age)} s ago`);
    this.#cursor.setAttribute("d", age === undefined ? "" : `M${100 - age / SPAN_SECONDS * 100},0V100`);
  }
}

export class Plots {
  #plots = [
    new Plot("rate", "Rate", { text: bitRate, unit: 1e6, least: 1e5 }),
    new Plot("viewers", "Viewers", { text: count, unit: 1, least: 4 }),
    new Plot("lost", "Lost packets", { text: packets, unit: 1, least: 4 }),
    new Plot("repaired", "Repaired packets", { text: packets, unit: 1, least: 4 }),
  ];
  #rate = new Series();
  #viewers = new Series();
  #lost = new CounterSeries();
  #repaired = new CounterSeries();

  /** @param {HTMLElement} container */
  constructor(container) {
    container.append(...this.#plots.map(({ element }) => element));
  }

  /**
   * Begins the plots of another channel.
   * @param {Point[]} rates What the table has seen of it.
   */
  reset(rates) {
    [this.#rate, this.#lost, this.#repaired] = [new Series(rates), new CounterSeries(), new CounterSeries()];
    this.#viewers = new Series();
  }

  /**
   * @param {Totals} totals
   * @param {number} [viewerCount] None for what has no HTTP viewers.
   */
  add({ seconds, rate, lost, repaired }, viewerCount) {
    const now = performance.now() / 1000;
    this.#rate.add(now, rate);
    this.#lost.addTotal(now, seconds, lost);
    this.#repaired.addTotal(now, seconds, repaired);
    this.#viewers.add(now, viewerCount ?? 0);
    this.#plots[1].element.hidden = viewerCount === undefined;
    [this.#rate, this.#viewers, this.#lost, this.#repaired].forEach((series, index) => this.#plots[index].draw(series, now));
  }
}
