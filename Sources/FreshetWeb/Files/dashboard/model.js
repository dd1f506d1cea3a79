// @ts-check
// What the dashboard's parts know of a channel or a stream, and the fragment of the URL that selects one.

/** @import { Fact } from "./elements.js" */
/** @import { Link } from "./links.js" */
/** @import { Totals } from "./plots.js" */
/** @import { Query } from "./query.js" */

/**
 * A row of the table.
 * @typedef {object} Row
 * @property {string} name
 * @property {string} title
 * @property {string} state
 * @property {string} trouble Empty, or a sentence.
 * @property {number} viewers
 * @property {number} bitRate
 * @property {string} [group]
 * @property {string} [number]
 * @property {number} [loss]
 * @property {number} [restarts]
 * @property {boolean} [closed]
 */

/** @typedef {{ coordinators: { address: string, streams: string[] }[], coordinator: string, etcd: boolean }} Cluster */

/**
 * One page of the table, and the sums of all pages.
 * @typedef {object} Overview
 * @property {number} total
 * @property {number} matched
 * @property {Record<string, number>} counts By state, and of those in trouble.
 * @property {number} viewers
 * @property {number} bitRate
 * @property {Row[]} channels
 * @property {number} [unlisted] Imported channels that are not among `total`.
 * @property {boolean} [changes] The service has an API token.
 * @property {boolean} [authorized] The page has it.
 * @property {Cluster} [cluster]
 */

/** @typedef {{ id: string, to: string, state: string, error: string, bytes: number, failures: number }} Output */
/** @typedef {{ count: number, missing: number, recent: { time: string | null, duration: number, cause: string }[] }} Gaps */

/**
 * What the panel shows.
 * @typedef {object} Detail
 * @property {string} name
 * @property {string} title
 * @property {string} state
 * @property {string} trouble
 * @property {Totals} totals
 * @property {Fact[]} facts
 * @property {Partial<Record<"tree" | "sites" | "link" | "viewers" | "log" | "spans", string>>} paths Where the API has more.
 * @property {Link[]} [links]
 * @property {string[][]} [tracks]
 * @property {string[][]} [renditions]
 * @property {Record<string, number>} [health]
 * @property {Output[]} [outputs]
 * @property {Gaps} [gaps]
 * @property {number} [viewerCount]
 * @property {boolean} [hasPeers]
 * @property {boolean} [isPlayable]
 * @property {boolean} [isOnDemand]
 * @property {boolean} [isClosed]
 * @property {boolean} [isEditable]
 */

/**
 * A service or a coordinator.
 * @typedef {object} Backend
 * @property {string} noun
 * @property {(query: Query) => Promise<Overview>} overview
 * @property {(name: string) => Promise<Detail>} detail
 */

/** @param {string} name */
export const fragmentOf = (name) => `#${encodeURIComponent(name)}`;

/** @param {string} fragment */
export function nameIn(fragment) {
  try {
    return decodeURIComponent(fragment.slice(1));
  } catch {
    return fragment.slice(1);
  }
}
