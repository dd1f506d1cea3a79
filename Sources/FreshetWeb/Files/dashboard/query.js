// @ts-check
// Which rows the table shows, and in what order.
import { count } from "./format.js";

export const PAGE_SIZE = 100;
const TEXT_COLUMNS = ["name", "title", "state"];

/** @typedef {{ search: string, state: string, sort: string, order: "asc" | "desc", offset: number }} Query */

/** @type {Query} */
export const FIRST_QUERY = { search: "", state: "", sort: "trouble", order: "asc", offset: 0 };

/**
 * The query after a click on a column's heading. Text ascends and numbers descend; a second click reverses that, and
 * a third puts trouble first again.
 * @param {Query} query
 * @param {string} sort
 * @returns {Query}
 */
export function sortedBy(query, sort) {
  const [first, second] = /** @type {Query["order"][]} */ (TEXT_COLUMNS.includes(sort) ? ["asc", "desc"] : ["desc", "asc"]);
  if (sort === "trouble" || (sort === query.sort && query.order === second)) {
    return { ...query, sort: "trouble", order: "asc", offset: 0 };
  }
  return { ...query, sort, order: sort === query.sort ? second : first, offset: 0 };
}

/** @param {Query} query */
export function overviewPath({ search, state, sort, order, offset }) {
  const parameters = { search, state, ...(sort === "trouble" ? {} : { sort, order }), offset, limit: PAGE_SIZE };
  const given = Object.entries(parameters).filter(([, value]) => value);
  return `api/overview?${given.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&")}`;
}

/**
 * The offset of the last page of `total` rows.
 * @param {number} total
 * @param {number} pageSize
 */
export const lastOffset = (total, pageSize) => Math.max(0, Math.ceil(total / pageSize) - 1) * pageSize;

/**
 * @param {number} offset
 * @param {number} total
 * @param {number} pageSize
 */
export const describePage = (offset, total, pageSize) =>
  `${count(offset + 1)}–${count(Math.min(offset + pageSize, total))} of ${count(total)}`;
