// @ts-check
// Brings a channel's chunks to a page, from a gateway or a parent, and passes them on to its children.
import { Gateways } from "../player/gateways.js";
import { Peers } from "./peers.js";
import { Upstream } from "./upstream.js";

/** @import { Chunk } from "../player/chunk.js" */
/** @import { Run } from "../player/feed.js" */
/** @import { Gateway, QualityMessage } from "../player/gateways.js" */
/** @import { Status } from "../player/sentences.js" */

/**
 * @typedef {object} DeliveryListener
 * @property {() => void} connected It must ask for chunks.
 * @property {(refusal: string) => void} disconnected
 * @property {(status: Status) => void} status
 * @property {(run: Run) => void} run
 * @property {(chunk: Chunk) => void} chunk
 * @property {(message: QualityMessage) => void} quality
 * @property {() => { stalls: number, delay?: number }} report Its stalls since the last call, and its delay in seconds.
 */

const REPORT_SECONDS = 2;
/** Seconds for the browser's own work when the gateway fills in. */
const FILL_SLACK = 0.06;
/** A longer round trip to the gateway, in seconds, is a queue that passes. */
const ROUND_TRIP_LIMIT = 0.3;
/** A page does not begin at a parent's chunk that is older, in seconds: it may be a replay. */
const AGE_LIMIT = 3;

const now = () => performance.now() / 1000;

/** @param {string} text In Base64URL. */
function importKey(text) {
  const bytes = Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (letter) => letter.charCodeAt(0));
  return crypto.subtle.importKey("raw", bytes, "Ed25519", false, ["verify"]);
}

export class Delivery {
  #gateways;
  #upstream;
  #listener;
  /** @type {Peers | undefined} */
  #peers;
  /** What `#peers` was made for. */
  #terms = "";
  /** What each gateway has been told, by the `site` message that it answered. @type {WeakMap<object, string>} */
  #modes = new WeakMap();
  /** @type {boolean | undefined} */
  #consents;
  #isSupported = "RTCPeerConnection" in globalThis;
  /** How late a parent may be; undefined until one is assigned. @type {number | undefined} */
  #timeout;
  #counts = { peerBytes: 0, localBytes: 0 };
  #reportTime = now();
  #reporting = setInterval(() => this.#report(), REPORT_SECONDS * 500);
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;

  /**
   * @param {(gateway?: string) => string | undefined} url Gives the feed's URL at the link's gateway, or at a site's.
   * @param {boolean | undefined} consents Whether the viewer shares; undefined for a preview, which is no viewer.
   * @param {DeliveryListener} listener
   */
  constructor(url, consents, listener) {
    this.#listener = listener;
    this.#consents = consents;
    const request = (/** @type {object} */ message) => this.#gateways.active?.feed.send(message);
    this.#upstream = new Upstream({
      request,
      chunk: (chunk, isFromParent) => this.#pass(chunk, isFromParent),
      parentIsLate: () => this.#peers?.reportLateParent(),
    });
    this.#gateways = new Gateways(url, {
      connected: () => listener.connected(),
      disconnected: (refusal) => {
        this.#share();
        listener.disconnected(refusal);
      },
      site: () => this.#share(),
      status: (status) => listener.status(status),
      run: (run) => listener.run(run),
      chunk: (chunk) => this.#takeFromGateway(chunk),
      quality: (message) => listener.quality(message),
      instruction: (instruction) => this.#peers?.take(instruction),
    });
  }

  /** True when the page shares or could, so that the viewer has a choice. */
  get offersSharing() {
    return this.#consents !== undefined && Boolean(this.#gateways.active?.site?.key) && !this.#obstacle;
  }

  /** How many seconds a chunk may come later than usual, when the gateway fills in for a parent. */
  get reserve() {
    if (!this.#peers || this.#timeout === undefined) return 0;
    return this.#timeout + this.#roundTrip + FILL_SLACK;
  }

  /**
   * The page's time at `gatewayTime`.
   * @param {number} gatewayTime
   */
  toLocal(gatewayTime) {
    return this.#gateways.active?.feed.clock.toLocal(gatewayTime);
  }

  /** @param {boolean} consents */
  setConsent(consents) {
    this.#consents = consents;
    this.#share();
  }

  /** True while the page has a link to a parent. */
  get hasParent() {
    return this.#upstream.hasParent;
  }

  /**
   * Sends `rendition` or `padding`.
   * @param {{ type: string }} request
   */
  requestQuality(request) {
    // The gateway must know which chunk is the last of the old rendition.
    if (request.type === "rendition") this.#upstream.detach();
    this.#gateways.active?.feed.send(request);
  }

  /**
   * Sends `play` or `stop`.
   * @param {object} request
   */
  request(request) {
    this.#upstream.noteRequest();
    this.#gateways.active?.feed.send(request);
  }

  close() {
    clearInterval(this.#reporting);
    clearTimeout(this.#timer);
    this.#gateways.close();
    this.#peers?.close();
  }

  get #roundTrip() {
    return Math.min(this.#gateways.active?.feed.clock.roundTrip ?? 0, ROUND_TRIP_LIMIT);
  }

  get #obstacle() {
    return !crypto.subtle ? "insecure" : this.#isSupported ? undefined : "unsupported";
  }

  /** Tells the gateways what this page does, and drops the links that were made on other terms. */
  #share() {
    if (this.#consents === undefined) return;
    const { home, active } = this.#gateways, { key, stun = "" } = active?.site ?? {};
    const network = Reflect.get(navigator, "connection");
    const isMetered = network?.saveData || network?.type === "cellular";
    const mode = this.#obstacle ?? (!this.#consents ? "declined" : isMetered ? "receive" : "forward");
    const terms = active && key && ["forward", "receive"].includes(mode) ? `${key} ${stun}` : "";
    if (terms !== this.#terms) {
      this.#peers?.close();
      this.#terms = terms;
      this.#peers = terms && active && key ? this.#meet(active, key, stun) : undefined;
    }
    if (active !== home && active) this.#tell(home, "local");
    if (active) this.#tell(active, mode);
  }

  /**
   * @param {Gateway} gateway
   * @param {string} mode
   */
  #tell({ site, feed }, mode) {
    if (!site || this.#modes.get(site) === mode) return;
    this.#modes.set(site, mode);
    feed.send({ type: "share", mode });
  }

  /**
   * @param {Gateway} gateway
   * @param {string} key
   * @param {string} stun A URL, or a port of the gateway's host.
   */
  #meet(gateway, key, stun) {
    const imported = importKey(key), upstream = this.#upstream;
    imported.catch(() => {
      this.#isSupported = false;
      this.#share();
    });
    return new Peers(imported, /^\d+$/.test(stun) ? `stun:${new URL(gateway.url).hostname}:${stun}` : stun, {
      request: (message) => gateway.feed.send(message),
      assigned: (depth) => this.#timeout = Upstream.timeout(depth, this.#roundTrip),
      attached: () => upstream.attach(this.#timeout ?? 0, this.#roundTrip, gateway.status?.state === "live"),
      detached: () => upstream.detach(),
      chunk: (chunk) => {
        if (!upstream.hasBegun && now() - (this.toLocal(chunk.gatewayTime) ?? 0) > AGE_LIMIT) return;
        upstream.takeFromParent(chunk, now());
        this.#watch();
      },
    });
  }

  /** @param {Chunk} chunk */
  #takeFromGateway(chunk) {
    if (this.#gateways.active !== this.#gateways.home) this.#counts.localBytes += chunk.bytes.length;
    if (chunk.isInitialization) {
      this.#listener.chunk(chunk);
      this.#upstream.begin(chunk.run, now());
    } else {
      this.#upstream.takeFromGateway(chunk, now());
    }
    this.#watch();
  }

  /**
   * @param {Chunk} chunk
   * @param {boolean} isFromParent
   */
  #pass(chunk, isFromParent) {
    this.#peers?.forward(chunk, now());
    if (isFromParent) this.#counts.peerBytes += chunk.bytes.length;
    this.#listener.chunk(chunk);
    // Timers are throttled in hidden tabs, and chunks are not.
    this.#report();
  }

  #watch() {
    clearTimeout(this.#timer);
    const { deadline } = this.#upstream;
    if (deadline === undefined) return;
    this.#timer = setTimeout(() => this.#upstream.noteOverdue(now()), (deadline - now()) * 1000);
  }

  #report() {
    if (now() - this.#reportTime < REPORT_SECONDS || this.#consents === undefined) return;
    const { home, active } = this.#gateways, { stalls, delay } = this.#listener.report();
    const milliseconds = delay === undefined ? undefined : Math.min(Math.max(Math.round(delay * 1000), 0), 60000);
    const report = { type: "report", peerBytes: this.#counts.peerBytes, stalls, delay: milliseconds };
    if (home.site) home.feed.send({ ...report, localBytes: this.#counts.localBytes });
    if (active !== home && active?.site) active.feed.send(report);
    [this.#reportTime, this.#counts] = [now(), { peerBytes: 0, localBytes: 0 }];
  }
}
