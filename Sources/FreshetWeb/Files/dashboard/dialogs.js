// @ts-check
// The dialogs that add, edit, restart and remove a channel, and the one that asks for the token.
import { channelPath, messageOf, request, statusOf, token } from "./api.js";
import { byId, setNote } from "./elements.js";
import { setText } from "../player/page.js";
import { checkName, fieldsOf, patchBetween, settingsOf } from "./settings.js";

/** @import { Detail } from "./model.js" */
/** @import { Fields, Settings } from "./settings.js" */

/**
 * Shows a dialog until `action` succeeds or the user cancels. A failure is shown in it, and its fields stay.
 * @param {string} id
 * @param {string} heading
 * @param {string} verb The label of its button.
 * @param {() => Promise<unknown> | void} action
 * @returns {Promise<boolean>} Whether the action has succeeded.
 */
function run(id, heading, verb, action) {
  const dialog = /** @type {HTMLDialogElement} */ (byId(id));
  const part = (/** @type {string} */ selector) => /** @type {HTMLElement} */ (dialog.querySelector(selector));
  const [error, submit] = [part("[role=alert]"), part("[type=submit]")];
  let isBusy = false, isDone = false;
  setText(part("h2"), heading);
  setText(submit, verb);
  setNote(error, "");
  // The outcome of a request must not get lost.
  dialog.oncancel = (event) => {
    if (isBusy) event.preventDefault();
  };
  part("[data-cancel]").onclick = () => isBusy || dialog.close();
  part("form").onsubmit = async (event) => {
    event.preventDefault();
    if (isBusy) return;
    submit.ariaDisabled = `${isBusy = true}`;
    setNote(error, "");
    try {
      await action();
      isDone = true;
      dialog.close();
    } catch (failure) {
      setNote(error, messageOf(failure));
    }
    submit.ariaDisabled = `${isBusy = false}`;
  };
  dialog.showModal();
  return new Promise((resolve) => dialog.onclose = () => dialog.open || resolve(isDone));
}

/** @param {string} name */
const field = (name) => /** @type {HTMLInputElement} */ (byId("editor").querySelector(`[name="${name}"]`));

/**
 * Fills the editor, and returns a function that reads it.
 * @param {string} name Empty for a new channel.
 * @param {Settings} settings
 */
function fillEditor(name, settings) {
  const shown = fieldsOf(settings), fields = Object.entries(shown), other = JSON.parse(shown.other || "{}");
  for (const [key, value] of fields) {
    Object.assign(field(key), typeof value === "boolean" ? { checked: value } : { value });
    // An empty field would contradict its setting among the others, such as "on-demand": "30s".
    field(key).closest("label")?.toggleAttribute("hidden", key in other);
  }
  Object.assign(field("name"), { value: name, disabled: Boolean(name) });
  return () => {
    const entries = fields.map(([key, value]) => [key, typeof value === "boolean" ? field(key).checked : field(key).value]);
    return settingsOf(/** @type {Fields} */ (Object.fromEntries(entries)));
  };
}

/** Returns the name of the channel that the user adds, if any. */
export async function addChannel() {
  const read = fillEditor("", {});
  let name = "";
  const isAdded = await run("editor", "Add a channel", "Add", async () => {
    checkName(name = field("name").value.trim());
    try {
      await request(channelPath(name), { method: "PUT", body: read(), headers: { "if-none-match": "*" } });
    } catch (error) {
      throw statusOf(error) === 412 ? new Error(`There is a channel '${name}' already; choose another name.`) : error;
    }
  });
  return isAdded ? name : undefined;
}

/**
 * @param {Detail} channel
 * @returns {Promise<boolean>}
 */
export async function editChannel(channel) {
  const { name, title } = channel;
  /** @type {Settings} */
  let settings;
  try {
    settings = await request(`${channelPath(name)}/settings`);
  } catch (error) {
    setText(byId("question"), messageOf(error));
    const retries = await run("confirmation", `Cannot edit ${title}`, "Try again", () => {});
    return retries && editChannel(channel);
  }
  const read = fillEditor(name, settings), before = read();
  return run("editor", `Edit ${title}`, "Save", async () => {
    const body = patchBetween(before, read());
    if (Object.keys(body).length > 0) await request(channelPath(name), { method: "PATCH", body });
  });
}

/** @param {Detail} channel */
export function restartChannel({ name, title }) {
  setText(byId("question"), "Its stream and its outputs are interrupted.");
  const restart = () => request(`${channelPath(name)}/restart`, { method: "POST" });
  return run("confirmation", `Restart ${title}?`, "Restart", restart);
}

/** @param {Detail} channel */
export function removeChannel({ name, title }) {
  setText(byId("question"), "It stops, and its viewers are disconnected. Its recordings stay.");
  return run("confirmation", `Remove ${title}?`, "Remove", () => request(channelPath(name), { method: "DELETE" }));
}

/** Loads the page again with the token that the user enters. */
export function askForToken() {
  byId("wrong-token").hidden = !token();
  return run("login", "Enter the token", "Use token", () => {
    const query = new URLSearchParams(location.search);
    query.set("token", /** @type {HTMLInputElement} */ (byId("token")).value.trim());
    location.search = `${query}`.replaceAll("+", "%20");
  });
}
