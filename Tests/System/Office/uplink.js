// An office's link from the gateway, with a rate, a queue and a delay. Its TCP connections share the rate equally.
import { time } from "./time.js";

export const TICK = 0.02;
/** The bytes of IP, TCP and TLS headers on each message, and of an ACK. */
const HEADER_SIZE = 80;
const FIRST_RETRANSMISSION = 0.2;

export class Uplink {
  /** The share of the rate that other traffic takes. */
  otherShare = 0;
  outageEnd = 0;
  queueDelay = 0;
  busy = new Set();

  /** `rate` is in bytes a second, and `delay` is one way. */
  constructor({ rate, delay, queue }) {
    Object.assign(this, { rate, delay, queue });
    time.every(TICK, () => this.#transmit());
  }

  /** When something that is sent now gets through, with TCP's doubling timeouts. */
  passageTime() {
    let at = time.now;
    for (let wait = FIRST_RETRANSMISSION + 2 * this.delay; at < this.outageEnd; wait *= 2) at += wait;
    return at;
  }

  #transmit() {
    const whole = this.rate * (1 - this.otherShare) * TICK;
    const ready = [...this.busy].filter((each) => each.isReady()).sort((a, b) => a.wanted - b.wanted);
    let left = whole;
    ready.forEach((each, index) => left -= each.transmit(Math.min(left / (ready.length - index), each.wanted)));
    const growth = left < 1 ? TICK / 4 : -TICK * left / whole;
    this.queueDelay = Math.min(Math.max(this.queueDelay + growth, 0), this.queue);
  }
}

export class Connection {
  queuedSize = 0;
  #queue = [];
  #resumption = 0;
  #arrivals = { down: 0, up: 0 };

  constructor(uplink, tab) {
    Object.assign(this, { uplink, tab });
  }

  /** The bytes that it could take in a tick. */
  get wanted() {
    return Math.min(this.queuedSize, this.tab.rate * TICK);
  }

  /** Sends `size` bytes to the tab, which then takes `action`. */
  down(size, action) {
    this.#queue.push({ size: size + HEADER_SIZE, action });
    this.queuedSize += size + HEADER_SIZE;
    this.uplink.busy.add(this);
  }

  /** Sends a small message to the gateway, which then takes `action`. */
  up(action) {
    this.#arrive("up", this.uplink.passageTime(), undefined, action);
  }

  discard() {
    this.#queue = [];
    this.queuedSize = 0;
    this.uplink.busy.delete(this);
  }

  isReady() {
    if (time.now >= this.#resumption) this.#resumption = this.uplink.passageTime();
    return time.now >= this.#resumption;
  }

  transmit(size) {
    let left = size;
    while (this.#queue.length > 0 && this.#queue[0].size <= left + 0.01) {
      const { size, action } = this.#queue.shift();
      left -= size;
      if (action) this.#arrive("down", time.now + this.uplink.queueDelay, this.tab, action);
    }
    this.queuedSize -= size;
    if (this.#queue.length > 0) this.#queue[0].size -= left;
    else this.discard();
    return size;
  }

  #arrive(direction, departure, tab, action) {
    this.#arrivals[direction] = Math.max(this.#arrivals[direction], departure + this.uplink.delay);
    time.after(this.#arrivals[direction] - time.now, tab, action);
  }
}
