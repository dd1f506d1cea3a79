// @ts-check
// Turns a channel's settings into the fields of the form, and back.

/** @typedef {Record<string, unknown>} Settings */
/**
 * `to` has a URL on each line. `other` is JSON, with every setting that does not fit a field.
 * @typedef {Record<(typeof TEXTS)[number] | "to" | "other", string> & Record<(typeof SWITCHES)[number], boolean>} Fields
 */

const TEXTS = /** @type {const} */ (["source", "title", "group", "number"]);
const SWITCHES = /** @type {const} */ (["on-demand"]);

/** @type {(value: unknown) => value is Settings} */
const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/** @type {(value: unknown) => value is string} */
const isLine = (value) => typeof value === "string" && /^\S(.*\S)?$/.test(value);

/**
 * Throws unless a URL can carry `name`. The server checks the rest.
 * @param {string} name
 */
export function checkName(name) {
  if (/^(?!\.)[\w.-]{1,64}$/.test(name)) return;
  throw new Error("A name has 1 to 64 ASCII letters, digits, '.', '_' and '-', and no '.' first.");
}

/**
 * @param {Settings} settings
 * @returns {Fields}
 */
export function fieldsOf(settings) {
  const other = { ...settings };
  const fields = { source: "", title: "", group: "", number: "", to: "", "on-demand": false };
  for (const key of TEXTS) {
    if (!isLine(other[key]) && typeof other[key] !== "number") continue;
    fields[key] = `${other[key]}`;
    delete other[key];
  }
  for (const key of SWITCHES) {
    if (typeof other[key] !== "boolean") continue;
    fields[key] = other[key];
    delete other[key];
  }
  if ([other.to].flat().every(isLine)) {
    fields.to = [other.to].flat().join("\n");
    delete other.to;
  }
  return { ...fields, other: Object.keys(other).length > 0 ? JSON.stringify(other, undefined, 2) : "" };
}

/**
 * Throws an Error whose message is a sentence.
 * @param {Fields} fields
 * @returns {Settings}
 */
export function settingsOf(fields) {
  let other;
  try {
    other = JSON.parse(fields.other.trim() || "{}");
  } catch (error) {
    throw new Error(`The other settings are not JSON: ${/** @type {Error} */ (error).message}.`);
  }
  if (!isObject(other)) throw new Error('The other settings must be an object, such as { "latency": 500 }.');
  /** @type {Settings} */
  const settings = {};
  for (const key of TEXTS) if (fields[key].trim()) settings[key] = fields[key].trim();
  for (const key of SWITCHES) if (fields[key]) settings[key] = true;
  const to = fields.to.split("\n").map((line) => line.trim()).filter(Boolean);
  if (to.length > 0) settings.to = to;
  const twice = Object.keys(settings).find((key) => key in other);
  if (twice) throw new Error(`"${twice}" is in its field and in the other settings; remove one of them.`);
  return { ...settings, ...other };
}

/**
 * The JSON merge patch (RFC 7396) from `before` to `after`. It leaves alone what the user has not changed.
 * @param {Settings} before
 * @param {Settings} after
 * @returns {Settings}
 */
export function patchBetween(before, after) {
  const removed = Object.keys(before).filter((key) => !Object.hasOwn(after, key)).map((key) => [key, null]);
  const changed = Object.entries(after).flatMap(([key, value]) => {
    const former = before[key];
    if (JSON.stringify(former) === JSON.stringify(value)) return [];
    return [[key, isObject(former) && isObject(value) ? patchBetween(former, value) : value]];
  });
  return Object.fromEntries([...removed, ...changed]);
}
