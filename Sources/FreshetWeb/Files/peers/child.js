// @ts-check
// A page's link to one of its children.
import { now } from "../player/clock.js";
import { Link } from "./link.js";
import { ChunkSender } from "./transfer.js";

/** @import { Chunk } from "../player/chunk.js" */
/** @import { Backlog, Position } from "./backlog.js" */
/** @import { LinkOwner, SigningKey } from "./peers.js" */

export class ChildLink {
  link;
  #owner;
  #backlog;
  #key = "";
  /** @type {{ key: unknown } & Position | undefined} */
  #subscription;
  /** There is none while the ends have different keys, as after a restart of the gateway. @type {ChunkSender | undefined} */
  #sender;

  /**
   * @param {string} stun The URL of the STUN server.
   * @param {Backlog} backlog
   * @param {LinkOwner} owner
   */
  constructor(stun, backlog, owner) {
    this.#owner = owner;
    this.#backlog = backlog;
    this.link = new Link(stun, false, {
      signal: (signal) => owner.request({ type: "signal", ...signal }),
      opened: () => this.#start(),
      data: () => owner.fail("closed"),
      message: (message) => this.#take(message),
      // A child that is still there reports this. One that has left needs no report.
      failed: owner.close,
    });
    this.link.channel.onbufferedamountlow = () => this.forward([]);
  }

  /** @param {SigningKey} key */
  setKey({ text }) {
    this.#key = text;
    this.#sender = undefined;
    this.#start();
  }

  /** @param {Chunk[]} chunks */
  forward(chunks) {
    try {
      if (this.link.isOpen && this.#sender?.send(chunks, now()) === false) this.#owner.fail("slow");
    } catch {
      this.#owner.fail("slow");
    }
  }

  close() {
    this.link.close();
  }

  /** @param {Record<string, unknown>} message */
  #take({ type, key, run, from }) {
    if (type === "ping") {
      this.link.send({ type: "pong" });
      this.#owner.pinged();
    } else if (type === "reconnected") {
      this.#owner.reconnect();
    } else if (type === "subscribe") {
      this.#subscription = typeof run === "number" && typeof from === "number" ? { key, run, from } : { key };
      this.#start();
    }
  }

  #start() {
    if (this.#sender || !this.link.isOpen || this.#subscription?.key !== this.#key) return;
    this.link.send({ type: "subscribed", key: this.#key });
    this.#sender = new ChunkSender(this.link.channel);
    this.forward(this.#backlog.since(this.#subscription));
  }
}
