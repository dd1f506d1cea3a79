// @ts-check
// Numbers and times as the dashboard writes them.

const INTEGERS = new Intl.NumberFormat("en");

/** @param {number} value */
export const count = (value) => INTEGERS.format(value);

/**
 * @param {number} value
 * @param {string} noun Its plural ends in s.
 */
export const counted = (value, noun) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;

/** @param {number} bits */
export const bitRate = (bits) => bits >= 1e9 ? `${(bits / 1e9).toFixed(2)} Gbit/s` : `${(bits / 1e6).toFixed(2)} Mbit/s`;

/**
 * Whole seconds as H:MM:SS.
 * @param {number} seconds
 */
export function clock(seconds) {
  const two = (/** @type {number} */ value) => `${Math.floor(value) % 60}`.padStart(2, "0");
  return `${Math.floor(seconds / 3600)}:${two(seconds / 60)}:${two(seconds)}`;
}

/** @param {number} bytes */
export function size(bytes) {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let value = bytes, index = 0;
  for (; value >= 999.5 && index < units.length - 1; index++) value /= 1000;
  return `${value.toFixed(index > 0 && value < 9.95 ? 1 : 0)} ${units[index]}`;
}

/**
 * A small loss is never written as none.
 * @param {number} share
 */
export function percent(share) {
  if (share === 0) return "0 %";
  return share < 0.001 ? "<0.1 %" : `${(share * 100).toFixed(share < 0.0995 ? 1 : 0)} %`;
}

/**
 * The local time of day, with the date if that is not the day of `now`.
 * @param {string} text In the form of RFC 3339.
 */
export function localTime(text, now = new Date()) {
  const date = new Date(text), two = (/** @type {number} */ value) => `${value}`.padStart(2, "0");
  const time = [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(":");
  if (date.toDateString() === now.toDateString()) return time;
  return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} ${time}`;
}
