// @ts-check
// The rows of the dashboard's table. Tab stops at one of them, and the arrow keys move among them.
import { setAttribute, setBadge, setChildren, setNote } from "./elements.js";
import { count, percent } from "./format.js";
import { Series } from "./history.js";
import { fragmentOf } from "./model.js";
import { html, setText } from "../player/page.js";
import { drawSparkline, newSparkline } from "./plots.js";

/** @import { Row } from "./model.js" */

/** How many rows a key moves the focus. @type {Record<string, number | undefined>} */
const STEPS = { ArrowDown: 1, ArrowUp: -1, PageDown: 10, PageUp: -10, End: Infinity, Home: -Infinity };

/** @param {Row} row */
const newRow = ({ name }) =>
  html("tr", {},
    html("th", { scope: "row" }, html("div", {}, html("a", { href: fragmentOf(name) }), " ", html("small")), html("p")),
    html("td", {}, html("span", { class: "badge" })),
    html("td", { class: "number" }),
    html("td", { class: "trend" }, newSparkline()),
    html("td", { class: "number rate" }),
    html("td", { class: "number loss" }),
    html("td", { class: "number restarts" }));

export class Table {
  #body;
  #selected = "";
  /** The rates of the rows that are shown. @type {Map<string, Series>} */
  #rates = new Map();

  /** @param {HTMLElement} body */
  constructor(body) {
    this.#body = body;
    body.onclick = ({ target }) => {
      if (!(target instanceof Element) || target.closest("a") || !getSelection()?.isCollapsed) return;
      const link = target.closest("tr")?.querySelector("a");
      link?.focus();
      link?.click();
    };
    body.onkeydown = (event) => {
      const step = STEPS[event.key], links = this.links;
      if (!step || event.altKey || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      const index = links.findIndex((link) => link === event.target) + step;
      links[Math.min(Math.max(index, 0), links.length - 1)].focus();
    };
    body.addEventListener("focusin", () => this.#mark());
  }

  get links() {
    return [...this.#body.querySelectorAll("a")];
  }

  /** @param {string} name */
  ratesOf(name) {
    return this.#rates.get(name)?.points ?? [];
  }

  /** @param {string} name */
  select(name) {
    this.#selected = name;
    this.#mark();
    this.#body.querySelector(".selected")?.scrollIntoView({ block: "nearest" });
  }

  /** @param {Row[]} rows */
  show(rows) {
    const now = performance.now() / 1000, former = this.#rates;
    this.#rates = new Map();
    setChildren(this.#body, rows, ({ name }) => name, newRow, (element, row) => {
      const rates = former.get(row.name) ?? new Series();
      this.#rates.set(row.name, rates);
      rates.add(now, row.bitRate);
      drawRow(element, row);
      // The line of a channel without packets would only clutter the table.
      drawSparkline(element.cells[3].children[0], rates.peak > 0 ? rates : new Series(), now, rates.peak * 1.1);
    });
    this.#mark();
  }

  #mark() {
    const links = this.links, selected = links.find((link) => link.getAttribute("href") === fragmentOf(this.#selected));
    const stop = links.find((link) => link === document.activeElement) ?? selected ?? links[0];
    for (const link of links) {
      setAttribute(link, "aria-current", link === selected ? "true" : undefined);
      setAttribute(link, "tabindex", link === stop ? "0" : "-1");
      link.closest("tr")?.classList.toggle("selected", link === selected);
    }
  }
}

/**
 * @param {HTMLTableRowElement} element
 * @param {Row} row
 */
function drawRow(element, { name, title, group, number, closed, state, trouble, viewers, bitRate, loss, restarts }) {
  const [heading, badge, ...numbers] = element.cells, [link, labels] = heading.children[0].children;
  setText(link, title || name);
  const ownName = title && title.toLowerCase() !== name.toLowerCase() && name;
  const notes = [closed && "needs a token", ownName, group, number && `no. ${number}`];
  setText(labels, notes.filter(Boolean).join(" · "));
  setNote(/** @type {HTMLElement} */ (heading.children[1]), trouble);
  setAttribute(heading, "title", `${title || name}\n${trouble}`.trim());
  setBadge(badge.children[0], state, trouble);
  setText(numbers[0], viewers ? count(viewers) : "");
  setText(numbers[2], bitRate ? (bitRate / 1e6).toFixed(2) : "");
  setText(numbers[3], loss ? percent(loss) : "");
  setText(numbers[4], restarts ? count(restarts) : "");
  element.classList.toggle("troubled", Boolean(trouble));
}
