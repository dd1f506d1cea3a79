// @ts-check
// Updates the dashboard's elements in place, so that focus, selected text and scroll positions stay.
import { html, setText } from "../player/page.js";

/** @typedef {[term: string, value: string | number | undefined, tone?: string]} Fact */

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Shows `text` in an element that is hidden without any.
 * @param {HTMLElement} element
 * @param {string} text
 */
export function setNote(element, text) {
  element.hidden = !text;
  setText(element, text);
}

/**
 * Sets an attribute, or removes it if `value` is undefined.
 * @param {Element} element
 * @param {string} name
 * @param {string | undefined} value
 */
export function setAttribute(element, name, value) {
  if (value === undefined) element.removeAttribute(name);
  else if (element.getAttribute(name) !== value) element.setAttribute(name, value);
}

/**
 * Shows the state of a channel or an output. A running channel with `trouble` is not green.
 * @param {Element} badge
 * @param {string} state
 */
export function setBadge(badge, state, trouble = "") {
  setAttribute(badge, "data-state", state);
  badge.classList.toggle("troubled", Boolean(trouble));
  setText(badge, state);
}

/**
 * Makes the children of `parent` show `items`. An item keeps its element, and the focused one is never moved.
 * @template Item
 * @template {HTMLElement} Child
 * @param {HTMLElement} parent
 * @param {Item[]} items
 * @param {(item: Item) => string} keyOf Equal keys are told apart by their order.
 * @param {(item: Item) => Child} make
 * @param {(child: Child, item: Item) => void} update
 */
export function setChildren(parent, items, keyOf, make, update) {
  const former = new Map(/** @type {Child[]} */ ([...parent.children]).map((child) => [child.dataset.key, child]));
  /** @type {Map<string, number>} */
  const counts = new Map();
  const children = items.map((item) => {
    const name = keyOf(item), count = counts.get(name) ?? 0, key = `${count} ${name}`;
    counts.set(name, count + 1);
    const child = former.get(key) ?? make(item);
    former.delete(key);
    setAttribute(child, "data-key", key);
    update(child, item);
    return child;
  });
  for (const child of former.values()) {
    // The keyboard goes on from here, and not from the top of the page.
    if (child.contains(document.activeElement)) {
      /** @type {HTMLElement | null} */ (parent.closest("[tabindex]"))?.focus({ preventScroll: true });
    }
    child.remove();
  }
  let next = parent.firstElementChild;
  for (const child of children) {
    if (child === next || child.contains(document.activeElement)) next = child.nextElementSibling;
    else parent.insertBefore(child, next);
  }
}

/**
 * Fills a description list, leaving out the facts without a value.
 * @param {HTMLElement} list
 * @param {Fact[]} facts
 */
export function setFacts(list, facts) {
  const known = facts.filter(([, value]) => value !== undefined && value !== "");
  setChildren(list, known, ([term]) => term, ([term]) => html("div", {}, html("dt", {}, term), html("dd")), (row, fact) => {
    setText(row.children[1], `${fact[1]}`);
    setAttribute(row, "class", fact[2]);
  });
}

/**
 * Sets the texts of a row's first cells.
 * @param {HTMLTableRowElement} row
 * @param {string[]} texts
 */
export function setCells(row, texts) {
  texts.forEach((text, column) => setText(row.cells[column] ?? row.insertCell(), text));
}

/**
 * Fills the table of `section` with rows of text, each named by its first cell. Without rows, the section is hidden.
 * @param {HTMLElement} section
 * @param {string[][]} rows
 */
export function setTable(section, rows) {
  section.hidden = rows.length === 0;
  const body = /** @type {HTMLElement} */ (section.querySelector("tbody"));
  setChildren(body, rows, ([key]) => key, () => html("tr"), setCells);
}
