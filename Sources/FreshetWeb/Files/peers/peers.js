// @ts-check
// A page's links to its parent and its children, as the gateway directs them. They outlast the connection to it.
import { now } from "../player/clock.js";
import { ChildLink } from "./child.js";
import { ParentLink } from "./parent.js";

/** @import { Chunk } from "../player/chunk.js" */
/** @import { Feed } from "../player/feed.js" */
/** @import { Backlog } from "./backlog.js" */
/** @import { Signal } from "./link.js" */
/** @import { LinkFailure } from "./transfer.js" */
/** @import { Upstream } from "./upstream.js" */
/** @typedef {{ type: string, link: number, depth?: number } & Signal} Instruction */
/** @typedef {{ text: string, imported: Promise<CryptoKey> }} SigningKey The gateway's. */

/**
 * What one link can ask for.
 * @typedef {object} LinkOwner
 * @property {(request: object) => void} request For the gateway, about this link.
 * @property {(failure: LinkFailure) => void} fail
 * @property {() => void} close
 * @property {() => void} reconnect The other end has reached the gateway again.
 * @property {() => void} pinged
 */

/** A page whose links have not opened for so many seconds acts as one without peers. */
const OPENING_TIME = 5;
/** That is forgotten so long after its last attempt began, since a full uplink may have held up the signalling. */
const ATTEMPT_MEMORY = 40;

export class Peers {
  feed;
  key;
  /** The URL of the STUN server. */
  stun = "";
  /** @type {ParentLink | undefined} */
  parent;
  /** The depth of the last link to a parent; 0 before the first. */
  depth = 0;
  #upstream;
  #backlog;
  /** @type {Map<number, ParentLink | ChildLink>} */
  #links = new Map();
  /** When the first link was added since one that had opened was closed. @type {number | undefined} */
  #openingSince;
  #attemptTime = -Infinity;

  /**
   * @param {Feed} feed
   * @param {SigningKey} key
   * @param {Upstream} upstream
   * @param {Backlog} backlog
   */
  constructor(feed, key, upstream, backlog) {
    this.feed = feed;
    this.key = key;
    this.#upstream = upstream;
    this.#backlog = backlog;
  }

  get hasLinks() {
    return this.#links.size > 0 && !this.isUnreachable;
  }

  get isUnreachable() {
    if (now() - (this.#openingSince ?? Infinity) < OPENING_TIME) return false;
    if (now() - this.#attemptTime > ATTEMPT_MEMORY) return false;
    return ![...this.#links.values()].some(({ link }) => link.hasOpened);
  }

  /** The numbers of the links, for `share`. */
  get claims() {
    const ids = [...this.#links.keys()];
    const parent = ids.find((id) => this.#links.get(id) === this.parent);
    return { parent, children: ids.filter((id) => id !== parent) };
  }

  /** @param {SigningKey} key */
  setKey(key) {
    this.key = key;
    for (const end of this.#links.values()) end.setKey(key);
  }

  /** The links that have not opened cannot finish their signalling. */
  noteDisconnected() {
    for (const [id, { link }] of this.#links) if (!link.isOpen) this.#close(id);
  }

  /** Lets the neighbours cut their waits short, so that a whole tree returns together. */
  noteConnected() {
    for (const { link } of this.#links.values()) link.send({ type: "reconnected" });
  }

  /** @param {Instruction} instruction */
  take(instruction) {
    const { type, link: id, depth = 1 } = instruction;
    try {
      if (type === "connect") this.#connect(id, depth);
      else if (type === "accept") this.#add(id, new ChildLink(this.stun, this.#backlog, this.#owner(id)));
      else if (type === "close") this.#close(id);
      else if (type === "signal") this.#links.get(id)?.link.take(instruction);
    } catch {
      // A browser makes only so many connections, and a policy may allow none.
      this.#fail(id, "unreachable");
    }
  }

  /**
   * Sends `chunk` to the children.
   * @param {Chunk} chunk
   */
  forward(chunk) {
    for (const end of this.#links.values()) if (end instanceof ChildLink) end.forward([chunk]);
  }

  close() {
    for (const id of this.#links.keys()) this.#close(id);
  }

  /**
   * @param {number} id
   * @param {number} depth
   */
  #connect(id, depth) {
    const former = this.claims.parent;
    if (former !== undefined) this.#close(former);
    this.parent = new ParentLink(this.stun, depth, this.#upstream, this.#owner(id));
    this.depth = depth;
    this.#add(id, this.parent);
  }

  /**
   * @param {number} id
   * @param {ParentLink | ChildLink} end
   */
  #add(id, end) {
    if (now() - this.#attemptTime > ATTEMPT_MEMORY) this.#openingSince = undefined;
    this.#openingSince ??= now();
    this.#attemptTime = now();
    this.#links.set(id, end);
    end.setKey(this.key);
  }

  /**
   * @param {number} id
   * @returns {LinkOwner}
   */
  #owner(id) {
    return {
      request: (request) => this.feed.send({ ...request, link: id }),
      fail: (reason) => this.#fail(id, reason),
      close: () => this.#close(id),
      reconnect: () => this.feed.retryNow(),
      // In a hidden tab, this comes sooner than the timer.
      pinged: () => this.parent?.check(),
    };
  }

  /**
   * @param {number} id
   * @param {LinkFailure} reason
   */
  #fail(id, reason) {
    this.feed.send({ type: "failed", link: id, reason });
    this.#close(id);
  }

  /** @param {number} id */
  #close(id) {
    if (this.#links.get(id)?.link.hasOpened) this.#openingSince = undefined;
    const end = this.#links.get(id);
    this.#links.delete(id);
    if (end === this.parent) this.parent = undefined;
    end?.close();
  }
}
