// @ts-check
// A page's links to its parent and its children, as the gateway directs them.
import { Link } from "./link.js";
import { ChunkReceiver, ChunkSender } from "./transfer.js";

/** @import { Chunk } from "../player/chunk.js" */
/** @import { Signal } from "./link.js" */
/** @import { LinkFailure } from "./transfer.js" */
/** @typedef {{ type: string, link: number, depth?: number } & Signal} Instruction */

/**
 * @typedef {object} PeersListener
 * @property {(request: object) => void} request For the gateway.
 * @property {(depth: number) => void} assigned A link to a parent is being opened.
 * @property {() => void} attached It is open.
 * @property {() => void} detached
 * @property {(chunk: Chunk) => void} chunk From the parent, and verified.
 */

export class Peers {
  #key;
  #stun;
  #listener;
  /** @type {Map<number, { link: Link, sender?: ChunkSender }>} */
  #links = new Map();
  /** @type {number | undefined} */
  #uplink;

  /**
   * @param {Promise<CryptoKey>} key The gateway's.
   * @param {string} stun The URL of the STUN server.
   * @param {PeersListener} listener
   */
  constructor(key, stun, listener) {
    this.#key = key;
    this.#stun = stun;
    this.#listener = listener;
  }

  /** @param {Instruction} instruction */
  take(instruction) {
    const { type, link: id, depth = 1 } = instruction;
    try {
      if (type === "connect") this.#connect(id, depth);
      else if (type === "accept") this.#accept(id);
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
   * @param {number} now
   */
  forward(chunk, now) {
    for (const [id, { link, sender }] of this.#links) {
      try {
        if (link.channel.readyState === "open" && sender?.send(chunk, now) === false) this.#fail(id, "slow");
      } catch {
        this.#fail(id, "slow");
      }
    }
  }

  /** The gateway decides whether the page gets another parent. Until then this one may catch up. */
  reportLateParent() {
    if (this.#uplink !== undefined) this.#listener.request({ type: "failed", link: this.#uplink, reason: "late" });
  }

  close() {
    for (const id of this.#links.keys()) this.#close(id);
  }

  /**
   * @param {number} id
   * @param {number} depth
   */
  #connect(id, depth) {
    const failed = (/** @type {LinkFailure} */ failure) => this.#uplink === id && this.#fail(id, failure);
    const receiver = new ChunkReceiver(this.#key, {
      chunk: (chunk) => this.#uplink === id && this.#listener.chunk(chunk),
      failed,
    });
    const link = new Link(this.#stun, true, {
      signal: (signal) => this.#listener.request({ type: "signal", link: id, ...signal }),
      opened: () => {
        this.#listener.request({ type: "opened", link: id });
        this.#listener.attached();
      },
      message: (data) => receiver.take(data),
      failed,
    });
    this.#links.set(id, { link });
    this.#uplink = id;
    this.#listener.assigned(depth);
  }

  /** @param {number} id */
  #accept(id) {
    const link = new Link(this.#stun, false, {
      signal: (signal) => this.#listener.request({ type: "signal", link: id, ...signal }),
      opened: () => {},
      message: () => this.#fail(id, "closed"),
      // A child that is still there reports this. One that has left needs no report.
      failed: () => this.#close(id),
    });
    this.#links.set(id, { link, sender: new ChunkSender(link.channel) });
  }

  /**
   * @param {number} id
   * @param {LinkFailure} reason
   */
  #fail(id, reason) {
    this.#listener.request({ type: "failed", link: id, reason });
    this.#close(id);
  }

  /** @param {number} id */
  #close(id) {
    // Closing takes milliseconds, so the gateway is asked first.
    if (id === this.#uplink) {
      this.#uplink = undefined;
      this.#listener.detached();
    }
    this.#links.get(id)?.link.close();
    this.#links.delete(id);
  }
}
