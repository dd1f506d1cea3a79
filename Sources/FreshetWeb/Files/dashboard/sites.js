// @ts-check
// The dashboard's tables of sites, and their pages as members of the tree drawing.

/**
 * @typedef {object} Site
 * @property {string} name
 * @property {number} viewers
 * @property {Record<string, number>} states
 * @property {number} fallbacks
 * @property {number} gatewayBytes
 * @property {number} peerBytes
 * @property {number} localBytes
 * @property {number} stalls
 * @property {number} stalledMilliseconds
 * @property {boolean} uplinkFull
 * @property {number} [localNetworkDenied]
 * @property {number} forgeries
 * @property {number} [delayMilliseconds]
 */
/** @typedef {{ id: number, site: string, state: string, address?: string, parent?: number, rendition?: string }} Page */
/** @import { Member, Tree } from "./tree.js" */

/** Why pages take a copy of their own. @type {Record<string, string>} */
const REASONS = {
  waiting: "waiting for the uplink",
  replay: "watching the recording",
  unreachable: "cannot reach other pages: UDP may be blocked",
  insecure: "loaded without HTTPS",
  unsupported: "in a browser without WebRTC or Ed25519",
  declined: "switched sharing off",
  disabled: "with peers off",
};

/**
 * The cells of a site's row.
 * @param {Site} site
 */
export function describeSite({ name, viewers, states, gatewayBytes, peerBytes, localBytes, ...rest }) {
  const total = gatewayBytes + peerBytes + localBytes;
  const notes = Object.entries(REASONS).filter(([state]) => states[state] > 0).map(([state, why]) => `${states[state]} ${why}`);
  if (rest.localNetworkDenied) notes.unshift(`${rest.localNetworkDenied} without the permission for local network access`);
  if (rest.fallbacks > 0) notes.unshift(`${rest.fallbacks} cannot use the site's gateway`);
  if (states.local > 0) notes.unshift(`${states.local} on the site's gateway`);
  if (rest.uplinkFull) notes.unshift("its uplink is full");
  if (states.gateway > 0 && states.gateway === viewers) notes.push("nobody else at the same address or in the subnet");
  if (rest.forgeries > 0) notes.push(`${rest.forgeries} reported for altered chunks`);
  const share = total > 0 ? `${Math.floor(100 * peerBytes / total)} %` : "–";
  const delay = rest.delayMilliseconds === undefined ? "–" : `${rest.delayMilliseconds} ms`;
  const stalled = rest.stalledMilliseconds >= 1000 ? ` (${Math.round(rest.stalledMilliseconds / 1000)} s)` : "";
  return [name, `${viewers}`, share, delay, rest.stalls + stalled, notes.join("; ")];
}

/**
 * The rows of the sites of a relay tree, and of its renditions' trees.
 * @param {Tree} tree
 */
export function describeTreeSites({ sites = [], renditions = [] }) {
  const scaled = renditions.flatMap(({ rendition, sites = [] }) =>
    sites.map((site) => ({ ...site, name: `${site.name} (${rendition})` })));
  return [...sites, ...scaled].map(({ name, members, copiesPercent, congested }) =>
    [name, `${members}`, (copiesPercent / 100).toFixed(1), congested ? "its uplink is congested" : ""]);
}

/**
 * The `members` of a relay tree, and below its source the `pages`. Without a tree, the gateway is the source.
 * @param {Member[]} members
 * @param {Page[]} pages
 * @param {number} stripe
 * @param {number} rate In kbit/s.
 * @returns {Member[]}
 */
export function withPages(members, pages, stripe, rate) {
  const source = members.find(({ role }) => role === "source") ??
    { member: "gateway", role: "source", address: "this gateway", connected: true, rate, lost: 0, repaired: 0 };
  const depths = new Map();
  const drawn = pages.map(({ id, site, state, address, parent, rendition }) => {
    depths.set(id, (depths.get(parent) ?? 0) + 1);
    return {
      member: `page ${id}`,
      role: "page",
      address: address ?? `page ${id}`,
      label: `${site} · ${state === "gateway" ? "own copy" : state}${rendition ? ` · ${rendition}` : ""}`,
      connected: state !== "paused",
      places: [{ stripe, parent: parent === undefined ? source.member : `page ${parent}`, depth: depths.get(id) }],
    };
  });
  return [...(members.includes(source) ? members : [source, ...members]), ...drawn];
}
