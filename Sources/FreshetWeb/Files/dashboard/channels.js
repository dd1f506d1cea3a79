// @ts-check
// What the dashboard shows of a service's channels.
import { channelPath, request, RequestError } from "./api.js";
import { bitRate, clock, count, counted, localTime, percent, size } from "./format.js";
import { overviewPath } from "./query.js";

/** @import { Fact } from "./elements.js" */
/** @import { Link } from "./links.js" */
/** @import { Backend, Detail, Output } from "./model.js" */

/** @typedef {{ pid: number, codec?: string, width?: number, height?: number }} Track */
/**
 * A channel as the API has it.
 * @typedef {object} Channel
 * @property {string} name
 * @property {string} title
 * @property {string} group
 * @property {string} number
 * @property {string} state
 * @property {string} trouble
 * @property {string} error
 * @property {string} source
 * @property {{ entry: string, number: number, count: number, position: number, length?: number }} [playing]
 * @property {string} origin
 * @property {string} access
 * @property {boolean} onDemand
 * @property {boolean} http
 * @property {boolean} peers
 * @property {number} [rewind]
 * @property {boolean} tree
 * @property {string} [join]
 * @property {Output[]} outputs
 * @property {import("./model.js").Gaps} [gaps]
 * @property {number} clients
 * @property {number} restarts
 * @property {number} loss
 * @property {number} bytesOut
 * @property {number} [switches]
 * @property {string} mp4Error
 * @property {string} hlsError
 * @property {{ connected: boolean, protocol?: string, address?: string, since?: string }} [publish]
 * @property {{ name: string, rate: number, pages: number, members: number }[]} [renditions]
 * @property {{ number: number, tracks: Track[] }[]} [programs]
 * @property {Record<string, number>} [health]
 * @property {Record<string, number | undefined>} statistics
 */

/** Where a channel comes from, if the API cannot change it. @type {Record<string, string | undefined>} */
const FIXED_ORIGINS = { import: "an imported list", udpxy: "a request for a udpxy path" };

/** @param {Channel["publish"]} publish */
function describePublisher(publish) {
  if (!publish?.connected) return publish && "not connected";
  const { protocol = "", address, since } = publish;
  return protocol.toUpperCase() + (address ? ` from ${address}` : "") + (since ? ` since ${localTime(since)}` : "");
}

/** @param {Channel["playing"]} playing */
function describePlaying(playing) {
  if (!playing) return undefined;
  const { entry, number, position, length } = playing;
  const name = entry.includes("://") ? entry : entry.slice(entry.lastIndexOf("/") + 1);
  const place = playing.count > 1 ? ` (${count(number)} of ${count(playing.count)})` : "";
  return `${name}${place}, at ${clock(position)}${length === undefined ? "" : ` of ${clock(length)}`}`;
}

/**
 * @param {Channel} channel
 * @returns {Fact[]}
 */
function facts(channel) {
  const { statistics: counts } = channel, { lost = 0, recovered = 0, repairsOut = 0 } = counts;
  const paths = { parent: counts.receivedByTree, multicast: counts.receivedByGroup, island: counts.receivedByIsland };
  return [
    ["Name", channel.name], ["Group", channel.group], ["Number", channel.number],
    ["Source", channel.source], ["Playing", describePlaying(channel.playing)],
    ["Publisher", describePublisher(channel.publish)],
    ["Access", channel.access === "token" ? "viewers need a token" : undefined],
    ["Defined by", FIXED_ORIGINS[channel.origin]],
    ["Packets", `${count(lost)} lost, ${count(recovered)} recovered, ${count(repairsOut)} retransmitted`],
    ["Loss", channel.loss > 0 ? `${percent(channel.loss)} in the last 10 s` : undefined, "bad"],
    ["Received by", Object.entries(paths).flatMap(([path, total]) => total ? `${path} ${count(total)}` : []).join(", ")],
    ["Rendition received", counts.rendition], ["Rendition switches", channel.switches],
    ["Viewers", channel.http ? `${count(channel.clients)} now, ${size(channel.bytesOut)} sent in all` : undefined],
    ["Restarts", channel.restarts ? count(channel.restarts) : undefined],
  ];
}

/**
 * No link has the page's token, which may be the API's.
 * @param {Channel} channel
 * @param {string} base The page's URL.
 * @returns {Link[]}
 */
function links({ name, http, join, renditions, mp4Error, hlsError }, base) {
  const served = [
    { label: "Page", file: "" },
    { label: "MPEG-TS", file: "stream.ts" },
    { label: "MP4", file: "stream.mp4", error: mp4Error },
    { label: "HLS", file: renditions ? "master.m3u8" : "index.m3u8", error: hlsError },
  ].map((link) => ({ ...link, url: new URL(`./${name}/${link.file}`, base).href }));
  return [...(http ? served : []), ...(join ? [{ label: "Join URL", url: join }] : [])];
}

/**
 * @param {Channel} channel
 * @param {string} base The page's URL.
 * @returns {Detail}
 */
export function describeChannel(channel, base) {
  const { name, state, trouble, error, http, programs = [], renditions = [] } = channel, path = channelPath(name);
  const { seconds = 0, bitsPerSecond = 0, lost = 0, recovered = 0, repairsOut = 0 } = channel.statistics;
  return {
    name,
    title: channel.title || name,
    state,
    // The table's sentence may be the error, or its beginning.
    trouble: error && trouble.includes(error.slice(0, 40)) ? error : [trouble, error].filter(Boolean).join("\n"),
    totals: { seconds, rate: bitsPerSecond, lost, repaired: recovered + repairsOut },
    facts: facts(channel),
    links: links(channel, base),
    tracks: programs.flatMap(({ number, tracks }) =>
      tracks.map(({ pid, codec = "unknown", width, height }) =>
        [`${pid}`, `${number}`, codec, width ? `${width}×${height}` : ""]
      )
    ),
    renditions: renditions.map((each) =>
      [each.name, bitRate(each.rate * 1000), counted(each.pages, "page"), counted(each.members, "member")]
    ),
    health: channel.health,
    outputs: channel.outputs,
    gaps: channel.gaps,
    viewerCount: channel.clients,
    isPlayable: http,
    hasPeers: channel.peers,
    isOnDemand: channel.onDemand,
    isClosed: channel.access === "token",
    isEditable: !FIXED_ORIGINS[channel.origin],
    paths: {
      log: `${path}/log`,
      tree: channel.tree ? `${path}/tree` : undefined,
      link: http || channel.tree ? `${path}/link` : undefined,
      sites: http ? `${path}/sites` : undefined,
      spans: channel.rewind ? `${path}/spans` : undefined,
      viewers: http ? `${path}/viewers` : undefined,
    },
  };
}

/** @type {Backend} */
export const service = {
  noun: "channel",
  overview: (query) => request(overviewPath(query)),
  async detail(name) {
    /** @type {Channel} */
    const channel = await request(channelPath(name));
    // A name with a slash leads to another route.
    if (channel.name !== name) throw new RequestError(404, `There is no channel '${name}'.`);
    return describeChannel(channel, location.href);
  },
};
