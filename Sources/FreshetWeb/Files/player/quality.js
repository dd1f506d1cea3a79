// @ts-check
// Chooses a page's rendition: a lower one when chunks come ever later, a higher one after a probe. Times are in seconds.

/**
 * @typedef {object} Offer
 * @property {string} name
 * @property {number} rate In kbit/s; 0 until it is known.
 * @property {boolean} [shared] Other pages of the site forward it.
 */
/** @typedef {{ renditions?: Offer[], rendition?: string, shared?: string[] }} Ladder What the gateway says of renditions. */

/** A link must carry so much of a rendition's mean rate. */
const HEADROOM = 1.25;
/** The link is too slow when the chunks of a whole `WINDOW` are so late, and are getting later or stay far behind. */
const LATE = 0.3, FAR_BEHIND = 1, WINDOW = 1;
/** The least delay is remembered for one to two such spans. */
const BASE_SPAN = 30;
/** A page that has lost its links may get new ones within this time, behind the chunks in its queue. */
const RELINK_TIME = 3;
const FIRST_WAIT = 4, LONGEST_WAIT = 12;
/** The wait after a step up that has not lasted for `STABLE`. It doubles. */
const FIRST_PENALTY = 30, LONGEST_PENALTY = 480, STABLE = 60;
const PROBE_SPAN = 3, PROBE_RAMP = 1, PROBE_INTERVAL = 0.035;
/** An answer that takes so much longer than the quickest is late. */
const PROBE_DELAY = 0.05;
/** How far a probe may be behind its rate: at any time, as after a keyframe; and at the end. */
const BACKLOG_LIMIT = 0.4, FINAL_BACKLOG = 0.12;
/** How much a probe that fails may delay a chunk. */
const PROBE_RESERVE = 0.3;

/** Requests padding at an extra rate, but not while answers are late. It fails when that leaves it behind. */
class Probe {
  /** @type {boolean | undefined} */
  hasPassed;
  /** When the unanswered requests were sent. @type {number[]} */
  #requests = [];
  #start = 0;
  #last = 0;
  #rate = 0;
  /** The seconds of that rate which have been requested. */
  #done = 0;
  #leastTrip = Infinity;

  /**
   * @param {number} rate In kbit/s.
   * @param {number} now
   */
  constructor(rate, now) {
    [this.#rate, this.#start, this.#last] = [rate, now, now];
  }

  /**
   * How many bytes to request now.
   * @param {number} now
   */
  advance(now) {
    const elapsed = now - this.#start, wait = now - (this.#requests[0] ?? now);
    const backlog = (elapsed < PROBE_RAMP ? elapsed ** 2 / 2 / PROBE_RAMP : elapsed - PROBE_RAMP / 2) - this.#done;
    const isLate = wait > this.#leastTrip + PROBE_DELAY;
    if (backlog > BACKLOG_LIMIT || wait > PROBE_RAMP || elapsed > PROBE_SPAN + 1) this.hasPassed ??= false;
    else if (elapsed > PROBE_SPAN && backlog < FINAL_BACKLOG && !isLate) this.hasPassed ??= true;
    if (this.hasPassed !== undefined || isLate || now - this.#last < PROBE_INTERVAL) return 0;
    const span = Math.min(backlog, 1.5 * (now - this.#last), 3 * PROBE_INTERVAL);
    this.#done += span;
    this.#requests.push(this.#last = now);
    return Math.max(1, Math.round(this.#rate * 125 * span));
  }

  /** @param {number} now */
  noteAnswer(now) {
    this.#leastTrip = Math.min(this.#leastTrip, now - (this.#requests.shift() ?? -Infinity));
  }
}

export class Quality {
  /** The renditions, the best first. @type {Offer[]} */
  offers = [];
  /** The rendition that the gateway sends. */
  current = "source";
  /** The rendition that it has been asked for. */
  wanted = "source";
  /** `auto`, or the rendition that the viewer has chosen. */
  choice = "auto";
  #request;
  #random;
  /** The chunks of the last `WINDOW`, and one more. @type {{ time: number, delay: number, size: number }[]} */
  #arrivals = [];
  #base = { least: Infinity, former: Infinity, end: 0 };
  /** @type {Probe | undefined} */
  #probe;
  #probeTime = 0;
  #linkTime = -Infinity;
  #wait = FIRST_WAIT;
  #penalty = FIRST_PENALTY;
  #stepUpTime = -Infinity;

  /**
   * @param {(message: { type: string, [name: string]: unknown }) => void} request Sends a message to the gateway.
   * @param {() => number} random From 0 to 1. Pages that probe one link at the same time all fail.
   */
  constructor(request, random = () => 0.5) {
    this.#random = random;
    this.#request = request;
  }

  /** How many seconds a probe that fails may delay a chunk. */
  get reserve() {
    return this.choice === "auto" && this.current !== "source" ? PROBE_RESERVE : 0;
  }

  /** The request for the rendition that is wanted. */
  get request() {
    return { type: "rendition", rendition: this.wanted };
  }

  /** @param {Ladder} status */
  noteStatus({ renditions = [], rendition = "source", shared = [] }) {
    this.offers = renditions.map((offer) => ({ ...offer, shared: shared.includes(offer.name) }));
    this.current = rendition;
  }

  /** @param {string} choice */
  choose(choice) {
    this.choice = choice;
    if (choice !== "auto") this.#want(choice);
  }

  /** The chunks that follow are of another rendition, or come by another connection or after a pause. */
  restart() {
    [this.#arrivals, this.#probe, this.#base] = [[], undefined, { least: Infinity, former: Infinity, end: 0 }];
  }

  /** @param {number} now */
  notePadding(now) {
    this.#probe?.noteAnswer(now);
  }

  /**
   * A page that `hasLinks` shares its delay with them, so the gateway steps them down together.
   * @param {{ gatewayTime: number, size: number, hasLinks: boolean, isUnreachable?: boolean, isUplinkFull: boolean }} chunk
   * @param {number} now
   */
  noteChunk({ gatewayTime, size, hasLinks, isUnreachable, isUplinkFull }, now) {
    const index = this.offers.findIndex(({ name }) => name === this.current);
    if (index < 0) return;
    if (hasLinks) this.#linkTime = now;
    // A large keyframe can make the queue longer than `RELINK_TIME`. New links come after the chunks that were in it.
    const wasQueued = gatewayTime + Math.min(this.#base.least, this.#base.former) < this.#linkTime;
    if (wasQueued || now - this.#linkTime < RELINK_TIME) this.#arrivals = [];
    const rate = this.#overload(now - gatewayTime, size, now);
    const isChanging = this.wanted !== this.current && this.offers.some(({ name }) => name === this.wanted);
    if (this.choice !== "auto") return;
    if (hasLinks && isUplinkFull) return this.#want("source");
    if (rate !== undefined) return this.#stepDown(this.offers.slice(index + 1), rate, now);
    if (index === 0 || isChanging || now < this.#probeTime) return;
    // What its site takes anyway costs the uplink nothing more.
    const shared = this.offers.slice(0, index).findLast((offer) => offer.shared);
    if (shared && !isUnreachable) this.#conclude(shared, now);
    else this.#tryUp(this.offers[index], this.offers[index - 1], now);
  }

  /**
   * What the link carries, in kbit/s, if that is too little.
   * @param {number} delay
   * @param {number} size
   * @param {number} now
   */
  #overload(delay, size, now) {
    const arrivals = this.#arrivals;
    if (now >= this.#base.end) this.#base = { least: delay, former: this.#base.least, end: now + BASE_SPAN };
    this.#base.least = Math.min(this.#base.least, delay);
    arrivals.push({ time: now, delay, size });
    while (arrivals.length > 1 && now - arrivals[1].time >= WINDOW) arrivals.shift();
    const base = Math.min(this.#base.least, this.#base.former), [first] = arrivals;
    if (now - first.time < WINDOW || arrivals.length < 3 || arrivals.some((each) => each.delay - base < LATE)) return undefined;
    // After an outage or a pause of the page, the backlog comes faster than the stream.
    const growth = delay - first.delay;
    if (growth < (delay - base > FAR_BEHIND ? -0.05 : 0.1)) return undefined;
    return arrivals.slice(1).reduce((sum, each) => sum + each.size, 0) / 125 / (now - first.time);
  }

  /**
   * @param {Offer[]} lower
   * @param {number} rate
   * @param {number} now
   */
  #stepDown(lower, rate, now) {
    [this.#probe, this.#arrivals, this.#wait] = [undefined, [], FIRST_WAIT];
    this.#probeTime = Math.max(this.#probeTime, now + FIRST_WAIT);
    const target = lower.find((offer) => offer.rate > 0 && offer.rate * HEADROOM <= rate) ?? lower.at(-1);
    this.#want(target?.name ?? this.current);
    if (!target || this.#stepUpTime === -Infinity) return;
    const hasLasted = now - this.#stepUpTime >= STABLE;
    if (!hasLasted) this.#probeTime = now + this.#penalty;
    this.#penalty = hasLasted ? FIRST_PENALTY : Math.min(this.#penalty * 2, LONGEST_PENALTY);
    this.#stepUpTime = -Infinity;
  }

  /**
   * @param {Offer} own
   * @param {Offer} higher
   * @param {number} now
   */
  #tryUp(own, higher, now) {
    if (higher.rate === 0) return;
    this.#probe ??= new Probe(Math.max(higher.rate * HEADROOM - own.rate, own.rate / 4), now);
    const bytes = this.#probe.advance(now), { hasPassed } = this.#probe;
    if (bytes) this.#request({ type: "padding", bytes });
    if (hasPassed !== undefined) this.#conclude(hasPassed ? higher : undefined, now);
  }

  /**
   * Steps up to `higher`; without one, waits longer.
   * @param {Offer | undefined} higher
   * @param {number} now
   */
  #conclude(higher, now) {
    this.#wait = higher ? FIRST_WAIT : Math.min(this.#wait * 2, LONGEST_WAIT);
    this.#probe = undefined;
    this.#probeTime = now + this.#wait * (0.5 + this.#random());
    if (!higher) return;
    this.#stepUpTime = now;
    this.#want(higher.name);
  }

  /** @param {string} name */
  #want(name) {
    if (name === this.wanted) return;
    this.wanted = name;
    this.#request(this.request);
  }
}

/**
 * The choice that `?quality=` makes. Throws an Error with a sentence.
 * @param {string | null} text
 */
export function parseQuality(text) {
  const choice = text?.toLowerCase() ?? "auto", height = Number(choice.match(/^([1-9]\d*)p$/)?.[1]);
  if (["auto", "source"].includes(choice) || (height >= 16 && height <= 4320 && height % 2 === 0)) return choice;
  throw new Error("The quality in this link must be auto, source or a name such as 360p.");
}
