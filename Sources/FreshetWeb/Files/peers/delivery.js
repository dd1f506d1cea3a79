// @ts-check
// Brings a channel's chunks to a page, from a gateway or a parent, and passes them on to its children.
import { now } from "../player/clock.js";
import { Gateways } from "../player/gateways.js";
import { Backlog } from "./backlog.js";
import { Liveness } from "./liveness.js";
import { Peers } from "./peers.js";
import { Reports } from "./reports.js";
import { Upstream } from "./upstream.js";

/** @import { Chunk } from "../player/chunk.js" */
/** @import { Disconnection, Run } from "../player/feed.js" */
/** @import { Gateway, QualityMessage } from "../player/gateways.js" */
/** @import { ReplayMessage } from "../player/rewind.js" */
/** @import { Status } from "../player/sentences.js" */
/** @import { PlaybackReport } from "./reports.js" */

/**
 * @typedef {object} DeliveryListener
 * @property {() => void} connected It must ask for chunks.
 * @property {(disconnection: Disconnection) => void} disconnected
 * @property {(status: Status) => void} status
 * @property {(run: Run) => void} run
 * @property {(chunk: Chunk) => void} chunk
 * @property {(message: QualityMessage) => void} quality
 * @property {(message: ReplayMessage) => void} replay
 * @property {(chunk: Chunk) => void} replayChunk
 * @property {() => PlaybackReport} report
 */

/** Seconds for the browser's own work when a parent is replaced, and for each further level to pass the chunks on. */
const REPLACEMENT_SLACK = 0.06, LEVEL_SLACK = 0.03;
/** A longer round trip to the gateway, in seconds, is a queue that passes. */
const ROUND_TRIP_LIMIT = 0.3;
/** The seconds of reserve behind an uplink that has been full. The gateway's probes and new links fit in them. */
const LIMITED_RESERVE = 1;

/** @param {string} text In Base64URL. */
function importKey(text) {
  const bytes = Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (letter) => letter.charCodeAt(0));
  return crypto.subtle.importKey("raw", bytes, "Ed25519", false, ["verify"]);
}

export class Delivery {
  backlog = new Backlog();
  #gateways;
  #upstream;
  #reports;
  #listener;
  /** @type {Peers | undefined} */
  #peers;
  /** What each gateway has been told, by the `site` message that it answered. @type {WeakMap<object, string>} */
  #modes = new WeakMap();
  /** @type {boolean | undefined} */
  #consents;
  #isSupported = "RTCPeerConnection" in globalThis;
  /** The messages before a run's initialisation segments. @type {{ change?: QualityMessage, run?: Run }} */
  #description = {};
  #ticking = setInterval(() => this.#tick(), 1000);

  /**
   * @param {(gateway?: string) => string | undefined} url Gives the feed's URL at the link's gateway, or at a site's.
   * @param {boolean | undefined} consents Whether the viewer shares; undefined for a preview, which is no viewer.
   * @param {DeliveryListener} listener
   */
  constructor(url, consents, listener) {
    this.#listener = listener;
    this.#consents = consents;
    this.#reports = new Reports(() => listener.report());
    this.#upstream = new Upstream({
      request: (message) => this.#gateways.active?.feed.send(message),
      chunk: (chunk, isFromParent) => this.#pass(chunk, isFromParent),
      age: (chunk) => this.age(chunk),
    });
    this.#gateways = new Gateways(url, {
      connected: () => {
        this.#description = {};
        this.#peers?.noteConnected();
        listener.connected();
      },
      disconnected: (disconnection) => {
        this.#peers?.noteDisconnected();
        listener.disconnected(disconnection);
      },
      site: () => this.#share(),
      uplink: () => this.#report(),
      status: (status) => {
        // The end of a programme is not for a child that comes for the next one.
        if (status.state !== "live") this.backlog.clear();
        listener.status(status);
      },
      run: (run) => this.#description.change || this.#awaitsParent(run) ? this.#description.run = run : listener.run(run),
      chunk: (chunk) => this.#takeFromGateway(chunk),
      quality: (message) => message.type === "switch" ? this.#description = { change: message } : listener.quality(message),
      replay: (message) => listener.replay(message),
      instruction: (instruction) => this.#peers?.take(instruction),
    });
  }

  /** True when the page shares or could, so that the viewer has a choice. */
  get offersSharing() {
    return this.#consents !== undefined && Boolean(this.#gateways.active?.site?.key) && !this.#obstacle;
  }

  /** How the site's uplink copes. */
  get uplink() {
    return this.#gateways.active?.uplink ?? "open";
  }

  get isResponsive() {
    return this.#gateways.active?.feed.isResponsive ?? false;
  }

  /** True while the page has a parent or children, or is about to. */
  get hasLinks() {
    return this.#peers?.hasLinks ?? false;
  }

  /** True when its links have not opened for long. */
  get isUnreachable() {
    return this.#peers?.isUnreachable ?? false;
  }

  /** How many seconds a chunk may come later than usual, when the gateway probes the uplink. */
  get uplinkReserve() {
    return this.uplink === "open" ? 0 : LIMITED_RESERVE;
  }

  /** The same when a parent is replaced. */
  get reserve() {
    if (!this.#peers?.depth) return 0;
    const roundTrip = Math.min(this.#peers.feed.clock.roundTrip ?? 0, ROUND_TRIP_LIMIT);
    return Liveness.TIMEOUT + roundTrip + REPLACEMENT_SLACK + (this.#peers.depth - 1) * LEVEL_SLACK;
  }

  /** The gateway's Unix time; undefined while that is not known. */
  get unixTime() {
    return this.#gateways.active?.feed.clock.unixTime;
  }

  /**
   * The page's time at `gatewayTime`.
   * @param {number} gatewayTime
   */
  toLocal(gatewayTime) {
    return this.#gateways.active?.feed.clock.toLocal(gatewayTime);
  }

  /**
   * How many seconds ago the gateway had `chunk`; 0 while that is not known.
   * @param {Chunk} chunk
   */
  age({ gatewayTime }) {
    return now() - (this.toLocal(gatewayTime) ?? now());
  }

  /** @param {boolean} consents */
  setConsent(consents) {
    this.#consents = consents;
    this.#share();
  }

  /**
   * Sends `rendition` or `padding`.
   * @param {{ type: string }} request
   */
  requestQuality(request) {
    // The gateway must know which chunk is the last of the old rendition.
    if (request.type === "rendition") this.#upstream.resume();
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

  /**
   * Sends a message about a replay, which leaves the live feed as it is until the replay begins.
   * @param {object} message
   */
  requestReplay(message) {
    this.#gateways.active?.feed.send(message);
  }

  close() {
    clearInterval(this.#ticking);
    this.#gateways.close();
    this.#peers?.close();
  }

  /** The pages of a gateway without the feature `budget` have another protocol on their links. */
  get #obstacle() {
    if (!crypto.subtle) return "insecure";
    return this.#isSupported && this.#gateways.active?.site?.budget ? undefined : "unsupported";
  }

  /** Tells the gateways what this page does, and drops the links that it may no longer have. */
  #share() {
    if (this.#consents === undefined) return;
    const { home, active } = this.#gateways;
    if (!active) return this.#consents ? undefined : this.#peers?.close();
    const network = Reflect.get(navigator, "connection");
    const isMetered = network?.saveData || network?.type === "cellular";
    const mode = this.#obstacle ?? (!this.#consents ? "declined" : isMetered ? "receive" : "forward");
    const key = ["forward", "receive"].includes(mode) ? active.site?.key : undefined;
    if (!key || this.#peers?.feed !== active.feed) {
      this.#peers?.close();
      this.#peers = undefined;
    }
    if (key) this.#meet(active, key);
    if (active !== home) this.#tell(home, { mode: "local" });
    this.#tell(active, { mode, ...this.#peers?.claims });
  }

  /**
   * @param {Gateway} gateway
   * @param {{ mode: string }} share
   */
  #tell({ site, feed }, share) {
    if (!site || this.#modes.get(site) === share.mode) return;
    this.#modes.set(site, share.mode);
    feed.send({ type: "share", budget: true, ...share });
    feed.acknowledgements.isOn = Boolean(site.budget);
  }

  /**
   * @param {Gateway} gateway
   * @param {string} text The gateway's key.
   */
  #meet({ feed, site, url }, text) {
    if (!this.#peers || text !== this.#peers.key.text) {
      const key = { text, imported: importKey(text) };
      key.imported.catch(() => {
        this.#isSupported = false;
        this.#share();
      });
      // Children would take chunks with another key's signature for forgeries.
      this.backlog.clear();
      this.#peers ??= new Peers(feed, key, this.#upstream, this.backlog);
      this.#peers.setKey(key);
    }
    const stun = site?.stun ?? "";
    this.#peers.stun = /^\d+$/.test(stun) ? `stun:${new URL(url).hostname}:${stun}` : stun;
  }

  /**
   * True when `run` continues the page's run, whose last chunks are still to come from the parent.
   * @param {Run} run
   */
  #awaitsParent({ continues }) {
    return Boolean(this.#peers?.parent) && continues !== undefined && continues === this.#upstream.position.run;
  }

  /** @param {Chunk} chunk */
  #takeFromGateway(chunk) {
    if (this.#gateways.active !== this.#gateways.home) this.#reports.localBytes += chunk.bytes.length;
    if (chunk.isReplay) return this.#listener.replayChunk(chunk);
    if (!chunk.isInitialization) return this.#upstream.takeFromGateway(chunk, now());
    const { change, run } = this.#description;
    this.#description = {};
    this.#upstream.noteRun(chunk.run, Boolean(change ?? run), () => {
      this.backlog.clear();
      if (change) this.#listener.quality(change);
      if (run) this.#listener.run(run);
      this.#listener.chunk(chunk);
    });
  }

  /**
   * @param {Chunk} chunk
   * @param {boolean} isFromParent
   */
  #pass(chunk, isFromParent) {
    this.backlog.append(chunk);
    this.#peers?.forward(chunk);
    if (isFromParent) this.#reports.peerBytes += chunk.bytes.length;
    this.#listener.chunk(chunk);
    // Timers are throttled in hidden tabs, and chunks are not.
    this.#report();
  }

  #tick() {
    if (this.#gateways.active?.status?.state === "live") this.#peers?.parent?.reportStarvation((chunk) => this.age(chunk));
    this.#report();
  }

  #report() {
    if (this.#consents !== undefined) this.#reports.sendIfDue(this.#gateways);
  }
}
