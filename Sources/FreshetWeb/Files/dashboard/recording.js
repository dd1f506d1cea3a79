// @ts-check
// A channel's recorded spans, each with its replay and its MP4 file, a clip between two times, and the recording's gaps.
import { messageOf, request } from "./api.js";
import { byId, setChildren, setNote, setTable } from "./elements.js";
import { clock, counted, localTime, size } from "./format.js";
import { html, setText } from "../player/page.js";

/** @import { ViewersLink } from "./links.js" */
/** @import { Gaps } from "./model.js" */
/** @typedef {{ from: string, to: string, backup?: boolean }} Span */

/** @type {Record<string, string>} */
const CAUSES = {
  loss: "Packets were lost.",
  scrambled: "The stream was scrambled.",
  cut: "The stream was cut short.",
  segment: "A segment was not fetched.",
  outage: "The source was away.",
  restart: "The recorder did not run.",
};

/** @param {number} seconds */
const gapLength = (seconds) => seconds < 600 ? `${Math.max(0.1, seconds).toFixed(1)} s` : clock(seconds);

/** @param {Gaps} [gaps] Only a channel that records has them. */
export function showGaps(gaps) {
  byId("gaps").hidden = !gaps;
  if (!gaps) return;
  const missing = gaps.missing > 0 ? `, ${gapLength(gaps.missing)} missing` : "";
  setText(byId("gap-summary"), gaps.count === 0 ? "The recording is whole." : `${counted(gaps.count, "gap")}${missing}.`);
  byId("gap-summary").classList.toggle("bad", gaps.count > 0);
  const rows = gaps.recent.map(({ time, duration, cause }) =>
    [time ? localTime(time) : "", duration > 0 ? gapLength(duration) : "unknown", CAUSES[cause] ?? cause]
  );
  setTable(byId("gap-list"), rows.reverse());
}

/**
 * The URLs of `span` at the viewers' `page`, with that page's token.
 * @param {Span} span
 * @param {URL} page
 */
export function spanLinks({ from, to }, page) {
  const query = page.search ? `${page.search}&` : "?";
  return [`${query}at=${from}`, `clip.mp4${query}from=${from}&to=${to}`].map((path) => new URL(path, page).href);
}

/**
 * @param {Span[]} spans
 * @param {URL} page The viewers' page, without a token.
 * @param {string} [linkPath] Where the API makes a viewer's link, if the dashboard may ask for one.
 */
export function showSpans(spans, page, linkPath) {
  byId("recording").hidden = spans.length === 0;
  const newRow = () => {
    const links = ["Replay", "MP4"].map((text) => html("td", {}, html("a", { target: "_blank", rel: "noreferrer" }, text)));
    return html("tr", {}, html("td"), html("td"), html("td", { class: "number optional" }), ...links);
  };
  // The start of the oldest span moves, and so does the end of the newest.
  const rows = spans.map((span, index) => ({ span, key: index === 0 ? "" : span.from })).reverse();
  setChildren(byId("span-rows"), rows, ({ key }) => key, newRow, (row, { span }) => {
    const texts = [localTime(span.from), localTime(span.to), clock((Date.parse(span.to) - Date.parse(span.from)) / 1000)];
    if (span.backup) texts[0] += " (backup)";
    row.classList.toggle("backup", span.backup ?? false);
    texts.forEach((text, column) => setText(row.cells[column], text));
    row.querySelectorAll("a").forEach((link, index) => {
      link.href = spanLinks(span, page)[index];
      link.onclick = linkPath ? (event) => openWithToken(event, span, index, linkPath) : null;
    });
  });
}

/**
 * The value of a field for a local time, at the whole second `seconds`.
 * @param {number} seconds
 */
function fieldValue(seconds) {
  return new Date((seconds - 60 * new Date(seconds * 1000).getTimezoneOffset()) * 1000).toISOString().slice(0, 19);
}

/** The form for a clip between two times. Until the user changes it, it has the last programme. */
export class ClipForm {
  #fields = ["clip-from", "clip-to"].map((id) => /** @type {HTMLInputElement} */ (byId(id)));
  #link = /** @type {HTMLAnchorElement} */ (byId("clip-link"));
  #isEdited = false;
  /** @type {{ page: URL, spansPath: string, linkPath?: string } | undefined} */
  #channel;
  /** Counts its requests, so that a late answer is not shown. */
  #requestCount = 0;

  constructor() {
    for (const field of this.#fields) {
      field.onfocus = () => this.#isEdited = true;
      field.oninput = () => this.#update();
    }
  }

  /** Another channel is shown. */
  reset() {
    this.#isEdited = false;
    this.#requestCount++;
  }

  /**
   * @param {Span[]} spans
   * @param {{ page: URL, spansPath: string, linkPath?: string }} channel
   */
  show(spans, channel) {
    this.#channel = channel;
    const last = spans.findLast(({ backup }) => !backup) ?? spans.at(-1);
    if (!last) return;
    if (!this.#isEdited) {
      this.#fields[0].value = fieldValue(Math.floor(Date.parse(last.from) / 1000));
      this.#fields[1].value = fieldValue(Math.ceil(Date.parse(last.to) / 1000));
    }
    return this.#update();
  }

  async #update() {
    const count = ++this.#requestCount, channel = this.#channel;
    const [start, end] = this.#fields.map(({ value }) => new Date(value).getTime());
    if (!channel) return;
    if (!(start < end)) return this.#refuse(start >= end ? "The end must be after the start." : "Give both times.");
    const span = { from: new Date(start).toISOString(), to: new Date(end).toISOString() };
    const { page, spansPath, linkPath } = channel;
    this.#link.href = spanLinks(span, page)[1];
    this.#link.onclick = linkPath ? (event) => openWithToken(event, span, 1, linkPath) : null;
    try {
      /** @type {{ bytes: number }} */
      const { bytes } = await request(`${spansPath}?${new URLSearchParams(span)}`);
      if (count !== this.#requestCount) return;
      if (bytes === 0) return this.#refuse("Nothing is recorded in that time.");
      this.#link.hidden = false;
      setText(byId("clip-size"), `about ${size(bytes)}`);
    } catch (error) {
      if (count === this.#requestCount) this.#refuse(messageOf(error));
    }
  }

  /** @param {string} sentence */
  #refuse(sentence) {
    this.#link.hidden = true;
    setText(byId("clip-size"), sentence);
  }
}

/**
 * Opens a link of `span` with a viewer's token that reaches no further back than that span.
 * @param {Event} event
 * @param {Span} span
 * @param {number} index
 * @param {string} linkPath
 */
async function openWithToken(event, span, index, linkPath) {
  event.preventDefault();
  try {
    /** @type {ViewersLink} */
    const { url } = await request(`${linkPath}?since=${span.from}`);
    open(spanLinks(span, new URL(url, location.href))[index], "_blank", "noreferrer");
    setNote(byId("span-error"), "");
  } catch (error) {
    setNote(byId("span-error"), messageOf(error));
  }
}
