// @ts-check
// Draws the panel's outputs, log, sites and tree.
import { byId, setAttribute, setBadge, setCells, setChildren, setNote, setTable } from "./elements.js";
import { count, counted, localTime, size } from "./format.js";
import { html, setText } from "../player/page.js";
import { describeSite, describeTreeSites, withPages } from "./sites.js";
import { describeStarvation, drawTree, withRenditions } from "./tree.js";

/** @import { Output } from "./model.js" */
/** @import { Page, Site } from "./sites.js" */
/** @import { Tree } from "./tree.js" */
/** @typedef {{ time: string, level: string, message: string }} Line */
/** @typedef {{ sites: Site[], pages: Page[] }} Audience */

/** @param {Output[]} outputs */
export function showOutputs(outputs) {
  byId("outputs").hidden = outputs.length === 0;
  const make = (/** @type {Output} */ { id }) =>
    html("tr", {},
      html("td", {}, id),
      html("td", {}, html("span", { class: "badge" })),
      html("td", { class: "wide" }, html("span"), html("p", { class: "bad" })),
      html("td", { class: "number optional" }),
      html("td", { class: "number optional" }));
  setChildren(byId("output-rows"), outputs, ({ id }) => id, make, ({ cells }, { to, state, error, bytes, failures }) => {
    setBadge(cells[1].children[0], state);
    setText(cells[2].children[0], to);
    setText(cells[2].children[1], error);
    setText(cells[3], size(bytes));
    setText(cells[4], count(failures));
  });
}

/** @param {Line[]} lines Oldest first. */
export function showLog(lines) {
  byId("log").hidden = false;
  byId("no-log").hidden = lines.length > 0;
  const make = () => html("tr", {}, html("td", { class: "faint" }), html("td"), html("td", { class: "wide" }));
  setChildren(byId("log-rows"), [...lines].reverse(), ({ time, message }) => time + message, make, (row, line) => {
    setCells(row, [localTime(line.time), line.level, line.message]);
    setAttribute(row, "data-level", line.level);
  });
}

/**
 * Shows the sites, and draws the members of the tree and the pages.
 * @param {Tree | undefined} tree
 * @param {Audience | undefined} audience
 * @param {number} rate In kbit/s.
 */
export function showAudience(tree, { sites, pages } = { sites: [], pages: [] }, rate) {
  setTable(byId("sites"), [...sites].sort((a, b) => Number(b.uplinkFull) - Number(a.uplinkFull)).map(describeSite));
  setTable(byId("tree-sites"), describeTreeSites(tree ?? {}));
  byId("tree").hidden = !tree && pages.length === 0;
  const menu = /** @type {HTMLSelectElement} */ (byId("stripe")), { stripes = 1, error } = tree ?? {};
  menu.hidden = stripes < 2;
  if (menu.length !== stripes) {
    menu.replaceChildren(...Array.from({ length: stripes }, (_, index) => new Option(`stripe ${index + 1}`)));
  }
  const relays = withRenditions(tree ?? {}), stripe = menu.selectedIndex;
  const members = pages.length > 0 ? withPages(relays, pages, stripe, rate) : relays;
  const unlisted = sites.reduce((sum, { viewers }) => sum + viewers, 0) - pages.length;
  const left = drawTree(byId("drawing"), members, stripe) + unlisted;
  setNote(byId("causes"), describeStarvation(relays));
  byId("drawing").hidden = byId("legend").hidden = members.length === 0;
  const hint = pages.length > 0 ? "" : "; freshet top lists all";
  setNote(byId("undrawn"), error ?? (left > 0 ? `Not drawn: ${counted(left, "more member")}${hint}.` : ""));
}
