// @ts-check
// Takes the feed from the gateway of the page's site while that works, and else from the gateway of its link.
import { now } from "./clock.js";
import { Feed } from "./feed.js";

/** @import { Chunk } from "./chunk.js" */
/** @import { Disconnection, Run } from "./feed.js" */
/** @import { Instruction } from "../peers/peers.js" */
/** @import { ReplayMessage } from "./rewind.js" */
/** @import { Status } from "./sentences.js" */
/** @typedef {{ token?: string, rewindToken?: string }} Tokens They admit the page at a gateway that cannot verify its link. */
/** @typedef {{ gateway: string | null, key: string | null, stun: string, budget?: boolean } & Tokens} Site */
/** @typedef {{ type: "padding" } | { type: "switch", rendition: string, shift: number }} QualityMessage */

/**
 * @typedef {object} Gateway
 * @property {Feed} feed
 * @property {string} url
 * @property {Site} [site]
 * @property {"open" | "limited" | "full"} [uplink] How the site's uplink copes.
 * @property {Status} [status] It has one while it is connected.
 * @property {boolean} [hasRefused] It does not transcode for this page, though it says `live` once the page stops asking.
 */

/**
 * @typedef {object} GatewaysListener
 * @property {() => void} connected Also to another gateway than before.
 * @property {(disconnection: Disconnection) => void} disconnected
 * @property {() => void} site What either gateway says of the site has changed.
 * @property {() => void} uplink
 * @property {(status: Status) => void} status
 * @property {(run: Run) => void} run
 * @property {(chunk: Chunk) => void} chunk
 * @property {(message: QualityMessage) => void} quality
 * @property {(message: ReplayMessage) => void} replay
 * @property {(instruction: Instruction) => void} instruction
 */

/** Seconds that a site's gateway may take to connect, or to be live when the first one is. Its stream is behind. */
const START_LIMIT = 4;
/** Seconds that it must work before a page returns to it. */
const RETURN_DELAY = 5;

/** Chromium's permission for Local Network Access, which has had two names; undefined in other browsers. */
async function localNetworkPermission() {
  for (const name of /** @type {PermissionName[]} */ (/** @type {string[]} */ (["local-network", "local-network-access"]))) {
    const permission = await navigator.permissions?.query({ name }).catch(() => undefined);
    if (permission) return permission;
  }
}

export class Gateways {
  /** The gateway of the link. @type {Gateway} */
  home;
  /** The gateway that the chunks come from. @type {Gateway | undefined} */
  active;
  /** @type {Gateway | undefined} */
  #local;
  #url;
  #listener;
  /** Whether the site's gateway could serve at the last look, and since when. */
  #health = { isWell: false, since: 0 };
  /** @type {ReturnType<typeof setInterval> | undefined} */
  #checking;
  /** @type {PermissionStatus | undefined} */
  #permission;

  /**
   * @param {(gateway?: string) => string | undefined} url Gives the feed's URL at the link's gateway, or at a site's.
   * @param {GatewaysListener} listener
   */
  constructor(url, listener) {
    this.#url = url;
    this.#listener = listener;
    this.home = this.#open(url() ?? "");
  }

  /** True when the site's gateway has never answered, and the browser has not allowed access to the local network. */
  get lacksPermission() {
    const isUnreachable = this.active === this.home && this.#local?.feed.hasOpened === false;
    return isUnreachable && (this.#permission?.state ?? "granted") !== "granted";
  }

  close() {
    clearInterval(this.#checking);
    this.home.feed.close();
    this.#local?.feed.close();
  }

  /** @param {string} url */
  #open(url) {
    const listener = this.#listener;
    /** @type {Gateway} */
    const gateway = {
      url,
      feed: new Feed(url, {
        disconnected: (disconnection) => {
          gateway.site = gateway.uplink = gateway.status = gateway.hasRefused = undefined;
          // It is not waited for any longer.
          if (gateway === this.#local) this.#health = { isWell: false, since: -Infinity };
          this.#choose();
          if (!this.active && gateway === this.home) listener.disconnected(disconnection);
        },
        message: (message) => {
          if (message.type === "site" || message.type === "status") return this.#note(gateway, message);
          if (message.type === "uplink") {
            gateway.uplink = message.state;
            return listener.uplink();
          }
          if (gateway !== this.active) return;
          if (message.replay !== undefined) listener.replay(message);
          else if (message.type === "run") listener.run(message);
          else if (message.type === "switch" || message.type === "padding") listener.quality(message);
          else listener.instruction(message);
        },
        chunk: (chunk) => gateway === this.active && listener.chunk(chunk),
      }),
    };
    return gateway;
  }

  /**
   * @param {Gateway} gateway
   * @param {({ type: "site" } & Site) | ({ type: "status" } & Status)} message
   */
  #note(gateway, message) {
    const before = this.active;
    if (message.type === "site") gateway.site = message;
    else gateway.status = message;
    gateway.hasRefused ||= gateway.status?.refused;
    if (gateway === this.home) this.#follow(gateway.site?.gateway ?? undefined, gateway.site);
    this.#choose();
    if (this.active !== before || !gateway.status) return;
    this.#listener.site();
    if (gateway === this.active) this.#listener.status(gateway.status);
  }

  /**
   * Connects to the site's gateway at `base`; to none without one.
   * @param {string} [base]
   * @param {Tokens} [tokens]
   */
  #follow(base, { token, rewindToken } = {}) {
    let url = base === undefined ? undefined : this.#url(base);
    if (url && token) url += `${url.includes("?") ? "&" : "?"}site-token=${encodeURIComponent(token)}`;
    if (url && token && rewindToken) url += `&rewind-token=${encodeURIComponent(rewindToken)}`;
    if (url === this.#local?.url) return;
    clearInterval(this.#checking);
    this.#local?.feed.close();
    this.#local = url === undefined || url === this.home.url ? undefined : this.#open(url);
    this.#health = { isWell: false, since: now() };
    if (!this.#local) return;
    this.#checking = setInterval(() => this.#choose(), 500);
    localNetworkPermission().then((permission) => this.#permission = permission);
  }

  #choose() {
    const next = this.#best(), before = this.active;
    if (next === before) return;
    this.active = next;
    before?.feed.send({ type: "stop" });
    if (!next?.status) return this.#listener.disconnected({});
    this.#listener.site();
    this.#listener.connected();
    this.#listener.status(next.status);
  }

  #best() {
    const home = this.home.status ? this.home : undefined, local = this.#local;
    if (!local || (home && local.hasRefused)) return home;
    const isThere = Boolean(local.status) && local.feed.isResponsive;
    const isWell = isThere && (local.status?.state === "live" || !["live", "ended"].includes(home?.status?.state ?? ""));
    if (isWell !== this.#health.isWell) this.#health = { isWell, since: now() };
    const elapsed = now() - this.#health.since;
    if (!home) return isThere ? local : undefined;
    if (this.active === home) return isWell && elapsed > RETURN_DELAY ? local : home;
    if (isWell) return local;
    return (isThere || !this.active) && elapsed < START_LIMIT ? this.active : home;
  }
}
