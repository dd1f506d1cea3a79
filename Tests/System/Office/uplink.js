// An office's link from the gateway, and the TCP connections on it. docs/internals/testing.md describes the model.
import { time } from "./time.js";

export const TICK = 0.02;
/** The bytes of IP, TCP and TLS headers on each message, and of an ACK. */
const HEADER_SIZE = 80;
const SEGMENT_SIZE = 1448;
const FIRST_RETRANSMISSION = 0.2;
/** Each second, a queue grows by at most so many seconds. It shrinks by the link's idle time, or when CUBIC backs off. */
const QUEUE_GROWTH = 0.5, QUEUE_DECAY = 0.1;
/** CUBIC keeps this share of its window after a loss, and a download fills the queue again in so many seconds. */
const CUBIC_BETA = 0.7, CUBIC_PERIOD = 8;

/** The end of the queue. Bytes leave it after their delay, and never faster than the link carries them. */
class Line {
  /** What becomes due in each tick. */
  #waiting = new Map();
  #due = [];

  add(size, release, done) {
    const tick = Math.round(release / TICK);
    if (!this.#waiting.has(tick)) this.#waiting.set(tick, []);
    this.#waiting.get(tick).push({ size, done });
  }

  transmit(size) {
    const tick = Math.round(time.now / TICK);
    for (const part of this.#waiting.get(tick) ?? []) this.#due.push(part);
    this.#waiting.delete(tick);
    let left = size;
    let count = 0;
    for (; count < this.#due.length && this.#due[count].size <= left + 1; count++) {
      left -= this.#due[count].size;
      this.#due[count].done?.();
    }
    this.#due.splice(0, count);
    if (this.#due.length > 0) this.#due[0].size -= left;
  }
}

export class Uplink {
  /** The share of the rate that other traffic takes. */
  otherShare = 0;
  /** The connections of downloads, which always have something to send. */
  downloadCount = 0;
  outageEnd = 0;
  queueDelay = 0;
  busy = new Set();
  line = new Line();

  /** `rate` is in bytes a second, `delay` is one way, and `loss` is the share of segments that are lost at random. */
  constructor({ rate, delay, queue, loss, hasBBR }) {
    Object.assign(this, { rate, delay, queue, loss });
    // The formula of Mathis and others (1997). At these rates CUBIC behaves as Reno does.
    this.cubicRate = 1.22 * SEGMENT_SIZE / (2 * delay * Math.sqrt(loss));
    /** The most bytes a second of one of the gateway's connections. */
    this.connectionRate = hasBBR ? Infinity : this.cubicRate;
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
    const ready = [...this.busy].filter((each) => each.isReady());
    const download = { wanted: Math.min(this.cubicRate * TICK, whole), transmit: (size) => size };
    const senders = ready.concat(Array(this.downloadCount).fill(download)).sort((a, b) => a.wanted - b.wanted);
    let left = whole;
    senders.forEach((each, index) => left -= each.transmit(Math.min(left / (senders.length - index), each.wanted)));
    this.line.transmit(this.rate * TICK);
    const target = left < 1 ? this.#standingQueue(ready) : 0;
    const least = this.queueDelay - (this.downloadCount > 0 ? QUEUE_DECAY : left / whole) * TICK;
    this.queueDelay = Math.min(Math.max(target, least), this.queueDelay + QUEUE_GROWTH * TICK);
  }

  /** The seconds of queue that the `ready` connections and the downloads cause on a full link. */
  #standingQueue(ready) {
    if (this.downloadCount > 0) return this.queue * (CUBIC_BETA + (1 - CUBIC_BETA) * (time.now / CUBIC_PERIOD % 1));
    return Math.min(this.queue, ready.reduce((sum, each) => sum + each.queuedSize, 0) / this.rate);
  }
}

export class Connection {
  queuedSize = 0;
  #queue = [];
  #resumption = 0;
  #departure = 0;
  #release = 0;
  #period = Infinity;
  #arrivals = { down: 0, up: 0 };

  constructor(uplink, tab) {
    Object.assign(this, { uplink, tab });
  }

  /** The bytes that it could take in a tick. */
  get wanted() {
    return Math.min(this.queuedSize, this.tab.rate * TICK, this.uplink.connectionRate * TICK);
  }

  /** Sends `size` bytes to the tab, which then takes `action`. */
  down(size, action) {
    const { queueDelay, loss, delay } = this.uplink;
    const segmentCount = Math.ceil(size / SEGMENT_SIZE);
    const isLost = this.#meetsOverflow() || loss > 0 && this.tab.lossRandom() > (1 - loss) ** segmentCount;
    const repairTime = isLost ? 2 * delay + queueDelay : 0;
    this.#queue.push({ size: size + HEADER_SIZE, action, earliest: time.now + queueDelay, repairTime });
    this.queuedSize += size + HEADER_SIZE;
    this.uplink.busy.add(this);
  }

  /** Sends a small message to the gateway, which then takes `action`. */
  up(action) {
    // A message behind one that waits for its retransmission leaves with that.
    if (time.now >= this.#departure) this.#departure = this.uplink.passageTime();
    this.#arrive("up", this.#departure, undefined, action);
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
      const { size, action, earliest, repairTime } = this.#queue.shift();
      left -= size;
      this.#enqueue(size, earliest, action && (() => this.#arrive("down", time.now + repairTime, this.tab, action)));
    }
    this.queuedSize -= size;
    if (this.#queue.length === 0) {
      this.discard();
    } else {
      this.#queue[0].size -= left;
      this.#enqueue(left, this.#queue[0].earliest);
    }
    return size;
  }

  #enqueue(size, earliest, done) {
    this.#release = Math.max(this.#release, earliest, time.now);
    this.uplink.line.add(size, this.#release, done);
  }

  /** A download overflows the queue once in each period, and every second connection then loses a segment. */
  #meetsOverflow() {
    const former = this.#period;
    this.#period = Math.floor(time.now / CUBIC_PERIOD);
    const { downloadCount, queueDelay } = this.uplink;
    return downloadCount > 0 && queueDelay > 0 && this.#period > former && (this.#period + this.tab.number) % 2 === 0;
  }

  #arrive(direction, departure, tab, action) {
    this.#arrivals[direction] = Math.max(this.#arrivals[direction], departure + this.uplink.delay);
    time.after(this.#arrivals[direction] - time.now, tab, action);
  }
}
