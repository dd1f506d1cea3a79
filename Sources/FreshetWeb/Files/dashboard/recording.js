// @ts-check
// A channel's recorded spans, each with its replay and its MP4 file.
import { messageOf, request } from "./api.js";
import { byId, setChildren, setNote } from "./elements.js";
import { clock, localTime } from "./format.js";
import { html, setText } from "../player/page.js";

/** @import { ViewersLink } from "./links.js" */
/** @typedef {{ from: string, to: string }} Span */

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
    texts.forEach((text, column) => setText(row.cells[column], text));
    row.querySelectorAll("a").forEach((link, index) => {
      link.href = spanLinks(span, page)[index];
      link.onclick = linkPath ? (event) => openWithToken(event, span, index, linkPath) : null;
    });
  });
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
