// @ts-check
// What the dashboard shows of a coordinator's streams. A coordinator lists them all, so the page searches and sorts.
import { request, RequestError } from "./api.js";
import { counted } from "./format.js";
import { PAGE_SIZE } from "./query.js";

/** @import { Backend, Cluster, Detail, Overview, Row } from "./model.js" */
/** @import { Query } from "./query.js" */

/**
 * @typedef {object} Stream
 * @property {string} name
 * @property {boolean} ended
 * @property {number} epoch
 * @property {number} rate In kbit/s.
 * @property {number} viewers
 * @property {number} starvedMembers
 * @property {number} lost
 * @property {number} repaired
 * @property {number} stripes
 * @property {number} [switches]
 * @property {string} [coordinator]
 */

/**
 * @param {Stream} stream
 * @returns {Row}
 */
function rowOf({ name, ended, epoch, rate, viewers, starvedMembers }) {
  const state = ended ? "ended" : epoch === 0 ? "waiting" : starvedMembers > 0 ? "degraded" : "running";
  const trouble = state === "degraded" ? `${counted(starvedMembers, "member")} without packets` : "";
  return { name, title: name, state, trouble, viewers, bitRate: ended ? 0 : rate * 1000 };
}

/**
 * What a service would answer to `query`.
 * @param {Stream[]} streams
 * @param {Query} query
 * @returns {Overview}
 */
export function overviewOf(streams, { search, state, sort, order, offset }) {
  const rows = streams.map(rowOf);
  /** @type {Record<string, number>} */
  const counts = { trouble: rows.filter(({ trouble }) => trouble).length };
  for (const row of rows) counts[row.state] = (counts[row.state] ?? 0) + 1;
  /** @type {(a: Row, b: Row) => number} */
  const compare = (a, b) => {
    if (sort === "viewers" || sort === "bitRate") return a[sort] - b[sort];
    if (sort === "title" || sort === "state") return a[sort].localeCompare(b[sort], "en", { numeric: true });
    return Number(!a.trouble) - Number(!b.trouble);
  };
  const matched = rows
    .filter((row) => row.name.toLowerCase().includes(search.toLowerCase()))
    .filter((row) => state === "trouble" ? row.trouble : !state || row.state === state)
    .sort((a, b) => order === "asc" ? compare(a, b) : compare(b, a));
  return {
    total: rows.length,
    matched: matched.length,
    counts,
    viewers: rows.reduce((sum, { viewers }) => sum + viewers, 0),
    bitRate: rows.reduce((sum, { bitRate }) => sum + bitRate, 0),
    channels: matched.slice(offset, offset + PAGE_SIZE),
  };
}

/**
 * @param {Stream} stream
 * @param {number} seconds When it was read.
 * @returns {Detail}
 */
function describeStream(stream, seconds) {
  const { name, title, state, trouble, bitRate } = rowOf(stream);
  return {
    name,
    title,
    state,
    trouble,
    totals: { seconds, rate: bitRate, lost: stream.lost, repaired: stream.repaired },
    facts: [
      ["Viewers", stream.viewers], ["Starved", stream.starvedMembers], ["Stripes", stream.stripes],
      ["Switches to it", stream.switches], ["Coordinator", stream.coordinator],
    ],
    paths: { tree: `api/streams/${encodeURIComponent(name)}` },
  };
}

/** @implements {Backend} */
export class Coordinator {
  noun = "stream";
  /** The newest list, which also has what the panel shows. @type {Stream[]} */
  #streams = [];
  #seconds = 0;

  /** @param {Query} query */
  async overview(query) {
    /** @type {{ streams: Stream[] } & Partial<Cluster>} */
    const { streams, coordinators, coordinator = "", etcd = false } = await request("api/streams");
    [this.#streams, this.#seconds] = [streams, performance.now() / 1000];
    return { ...overviewOf(streams, query), cluster: coordinators && { coordinators, coordinator, etcd } };
  }

  /** @param {string} name */
  detail(name) {
    const stream = this.#streams.find((each) => each.name === name);
    if (!stream) return Promise.reject(new RequestError(404, `There is no stream '${name}'.`));
    return Promise.resolve(describeStream(stream, this.#seconds));
  }
}
