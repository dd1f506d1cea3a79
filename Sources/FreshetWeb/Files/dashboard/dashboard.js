// @ts-check
// The dashboard of `freshet serve` (its channels) and of `freshet coordinate --http` (its streams).
import { service } from "./channels.js";
import { addChannel, askForToken, editChannel, removeChannel, restartChannel } from "./dialogs.js";
import { byId } from "./elements.js";
import { List } from "./list.js";
import { fragmentOf, nameIn } from "./model.js";
import { Panel } from "./panel.js";
import { Coordinator } from "./streams.js";

/** @import { Detail, Overview } from "./model.js" */

const backend = document.body.dataset.list === "streams" ? new Coordinator() : service;
const panel = new Panel(backend);
const list = new List(backend, noteOverview);

/** @param {string} name */
function select(name) {
  list.table.select(name);
  panel.select(name, list.table.ratesOf(name));
}

/** Without a fragment, the first row is selected, and stays so when the order changes. */
const selectByURL = () => select(nameIn(location.hash || (list.table.links.at(0)?.hash ?? "")));

/** @param {Overview} overview */
function noteOverview({ changes = false, authorized = false }) {
  byId("add").hidden = !authorized;
  byId("use-token").hidden = !changes || authorized;
  panel.authorize(authorized);
  if (!panel.name) selectByURL();
}

/**
 * Makes a button open a dialog for the selected channel.
 * @param {string} id
 * @param {(channel: Detail) => Promise<boolean>} dialog
 * @param {() => void} onChange
 */
function offer(id, dialog, onChange) {
  byId(id).onclick = async () => {
    if (!panel.detail || !await dialog(panel.detail)) return;
    onChange();
    list.refresh();
  };
}

offer("edit", editChannel, () => panel.refresh());
offer("restart", restartChannel, () => panel.refresh());
offer("remove", removeChannel, () => {
  history.replaceState(null, "", location.pathname + location.search);
  select("");
  byId("rows").focus();
});
byId("add").onclick = async () => {
  const name = await addChannel();
  if (!name) return;
  location.hash = fragmentOf(name);
  list.refresh();
};
byId("use-token").onclick = askForToken;
byId("list").addEventListener("click", () => document.body.classList.contains("folded") && panel.setFolded(false));
addEventListener("hashchange", selectByURL);
/** @type {HTMLAnchorElement} */ (byId("metrics")).search = location.search;
list.refresh();
