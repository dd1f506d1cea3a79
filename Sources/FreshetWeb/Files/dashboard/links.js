// @ts-check
// A channel's links, each with a button that copies it.
import { byId, setChildren, setNote } from "./elements.js";
import { localTime } from "./format.js";
import { html, setText } from "../player/page.js";

/** @typedef {{ label: string, url: string, file?: string, error?: string }} Link `file` is its path below the page. */
/** @typedef {{ url: string, expires?: string }} ViewersLink The link to send out, as the service has made it. */

const NOTICE_MILLISECONDS = 2000;
/** A link with a token is made again when less than this is left of its day. */
const RENEWAL_MILLISECONDS = 12 * 3600 * 1000;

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
 * @param {ViewersLink | undefined} link
 * @param {boolean} isClosed
 */
export function isOutdated(link, isClosed) {
  return link?.expires ? !isClosed || Date.parse(link.expires) - Date.now() < RENEWAL_MILLISECONDS : isClosed;
}

/**
 * `link` at the address of the viewers' `page`, and with that page's token.
 * @param {Link} link
 * @param {URL} page
 * @returns {Link}
 */
export function forViewers(link, page) {
  if (link.file !== undefined) return { ...link, url: new URL(link.file + page.search, page).href };
  // A tree's URL may have its fixed token, which is masked.
  const [place, query = ""] = link.url.split("?");
  const others = query.split("&").filter((parameter) => parameter && !parameter.startsWith("token="));
  return page.search ? { ...link, url: `${place}?${[...others, page.search.slice(1)].join("&")}` } : link;
}

/**
 * @param {Link[]} links
 * @param {boolean} isClosed
 * @param {ViewersLink} [viewers] It gives all links their address and token.
 */
export function showLinks(links, isClosed, viewers) {
  byId("links").hidden = links.length === 0;
  byId("closed").hidden = !isClosed || Boolean(viewers?.expires);
  setNote(byId("expiry"), viewers?.expires ? `These links have a viewer's token until ${localTime(viewers.expires)}.` : "");
  const shown = viewers ? links.map((link) => forViewers(link, new URL(viewers.url, location.href))) : links;
  setChildren(byId("link-rows"), shown, ({ label }) => label, newRow, (row, { url, error }) => {
    setText(row.cells[1].children[0], error || url);
    row.cells[1].classList.toggle("warning", Boolean(error));
    row.cells[2].children[0].toggleAttribute("hidden", Boolean(error));
  });
}
