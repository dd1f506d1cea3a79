// @ts-check
// The track of the seek bar: its recorded and played parts, its hour marks, and its tooltip. Places are from 0 to 1.
import { html, setText } from "./page.js";
import { hourText } from "./spans.js";

/** @import { Spans } from "./spans.js" */

/** Hour marks are at least so many pixels apart, and their labels so many. */
const MARK_SPACING = 9, LABEL_SPACING = 64;

export class Track {
  #tooltip = html("span", { class: "tooltip", "aria-hidden": "true", hidden: "" });
  #marks = html("span", { class: "marks", "aria-hidden": "true" });
  element;
  /** What the marks were last made from. */
  #drawn = "";

  /** @param {HTMLInputElement} slider The middle of its thumb moves from one end of the track to the other. */
  constructor(slider) {
    this.element = html("div", { class: "track" }, this.#tooltip, this.#marks, slider);
  }

  /** @param {PointerEvent} event */
  placeOf({ clientX }) {
    const { left, width } = this.element.getBoundingClientRect();
    return Math.min(Math.max((clientX - left) / width, 0), 1);
  }

  /**
   * @param {Spans} spans
   * @param {number} played The place of the picture.
   */
  show(spans, played) {
    const stops = spans.parts.flatMap(({ from, to, isBackup }) => [
      `#0000 0 ${100 * from}%`,
      `${isBackup ? "var(--played-backup)" : "var(--played)"} 0 ${100 * Math.min(to, played)}%`,
      `${isBackup ? "#fff5" : "#fffb"} 0 ${100 * to}%`,
    ]);
    this.element.style.setProperty("--recorded", `linear-gradient(90deg, ${stops.join()}, #0000 0)`);
    this.#showMarks(spans);
  }

  /**
   * Shows `text` above `place`, within the track's ends.
   * @param {string} text Empty for no tooltip.
   * @param {number} place
   */
  showTooltip(text, place) {
    setText(this.#tooltip, text);
    this.#tooltip.hidden = !text;
    if (!text) return;
    const { clientWidth: width } = this.element, { offsetWidth: own } = this.#tooltip;
    this.#tooltip.style.left = `${Math.min(Math.max(place * width - own / 2, 0), width - own)}px`;
  }

  /** @param {Spans} spans */
  #showMarks(spans) {
    const { clientWidth: width } = this.element;
    const drawn = [width, Math.floor(spans.start), Math.floor(spans.end), spans.parts.length].join();
    if (width === 0 || drawn === this.#drawn) return;
    this.#drawn = drawn;
    const labelled = new Set(spans.hours(LABEL_SPACING / width));
    const times = new Set([...spans.hours(MARK_SPACING / width), ...labelled]);
    this.#marks.replaceChildren(...[...times].map((time) => {
      const mark = html("i"), offset = spans.fraction(time) * width;
      mark.style.left = `${offset}px`;
      if (labelled.has(time) && Math.min(offset, width - offset) > LABEL_SPACING / 4) mark.dataset.label = hourText(time);
      return mark;
    }));
  }
}
