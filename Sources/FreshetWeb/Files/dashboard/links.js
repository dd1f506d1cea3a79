// @ts-check
// A channel's links, each with a button that copies it.
import { byId, setChildren } from "./elements.js";
import { html, setText } from "../player/page.js";

/** @typedef {{ label: string, url: string, error?: string }} Link */

const NOTICE_MILLISECONDS = 2000;

/**
 * Copies the text of `element`. If the browser refuses, the text stays selected.
 * @param {Element} element
 */
async function copy(element) {
  try {
    await navigator.clipboard.writeText(element.textContent ?? "");
    return true;
  } catch {
    // A page that was loaded without HTTPS has no clipboard API.
    getSelection()?.selectAllChildren(element);
    return document.execCommand("copy");
  }
}

/** @param {Link} link */
function newRow({ label }) {
  const text = html("span");
  const button = html("button", { type: "button", "aria-live": "polite", title: `Copy: ${label}` }, "Copy");
  button.onclick = async () => {
    setText(button, await copy(text) ? "Copied" : "Press Ctrl+C");
    setTimeout(() => setText(button, "Copy"), NOTICE_MILLISECONDS);
  };
  return html("tr", {}, html("th", { scope: "row" }, label), html("td", { class: "wide" }, text), html("td", {}, button));
}

/**
 * @param {Link[]} links
 * @param {boolean} isClosed
 */
export function showLinks(links, isClosed) {
  byId("links").hidden = links.length === 0;
  byId("closed").hidden = !isClosed;
  setChildren(byId("link-rows"), links, ({ label }) => label, newRow, (row, { url, error }) => {
    setText(row.cells[1].children[0], error || url);
    row.cells[1].classList.toggle("warning", Boolean(error));
    row.cells[2].children[0].toggleAttribute("hidden", Boolean(error));
  });
}
