// @ts-check
// Merges the chunks of the gateway and of a parent, and tells the gateway when the page needs its own. Times are in seconds.

/** @import { Chunk } from "../player/chunk.js" */

/**
 * @typedef {object} UpstreamListener
 * @property {(request: object) => void} request For the gateway.
 * @property {(chunk: Chunk, isFromParent: boolean) => void} chunk Each once, in order, and after a gap from a keyframe on.
 * @property {(chunk: Chunk) => number} age
 */

/** A parent that is at most so far behind the gateway takes over from it. */
const LAG_LIMIT = 0.25;
/** A root may be slow when its chunks are so much older than they were, or than the gateway's. Its children then ask too. */
const LATE_AGE = 0.8;
/** A gateway that has sent no chunk for so long has none that the parent lacks, or grants none. */
const GATEWAY_SILENCE = 0.5;
/** A page does not begin at a parent's chunk that is older: it may be a replay. */
const AGE_LIMIT = 30;
/** The most bytes of a parent's chunks that wait for their run to be described. */
const EARLY_LIMIT = 32 << 20;

export class Upstream {
  /** @type {number | undefined} */
  #run;
  /** The number of the next chunk; undefined before the first of a run. @type {number | undefined} */
  #next;
  #mediaTime = 0;
  /** The runs that follow, once their first chunks come. @type {{ run: number, begin: () => void }[]} */
  #coming = [];
  #isParked = false;
  #gatewayTime = -Infinity;
  /** The age of the gateway's last chunk, or the least of the parent's since. */
  #acceptedAge = Infinity;
  /** @type {Chunk[]} */
  #early = [];
  #earlySize = 0;
  #listener;

  /** @param {UpstreamListener} listener */
  constructor(listener) {
    this.#listener = listener;
  }

  /** The first chunk that the page lacks. */
  get position() {
    return { run: this.#run, from: this.#next };
  }

  /** The page has asked the gateway to play, which ends parking and any change of the rendition. */
  noteRequest() {
    this.#isParked = false;
    this.#coming = [];
  }

  /**
   * The gateway has described `run`. One that `continues` the last is begun at its first chunk, since the parent may
   * get there later than the gateway does.
   * @param {number} run
   * @param {boolean} continues
   * @param {() => void} begin
   */
  noteRun(run, continues, begin) {
    this.#coming = [...(continues ? this.#coming : []), { run, begin }];
    if (!continues) this.#beginComing(1);
    if (this.#early[0]?.run === run) for (const chunk of this.#takeEarly()) this.takeFromParent(chunk);
  }

  /** The link to the parent has ended. */
  detach() {
    this.#takeEarly();
    this.resume();
  }

  /** Asks for the gateway's chunks, which come if the site's budget allows. */
  resume() {
    if (!this.#isParked) return;
    this.#isParked = false;
    this.#listener.request({ type: "resume", ...this.#gatewayPosition });
  }

  /**
   * The parent has sent all that it has, so another copy would not help.
   * @param {number} now
   */
  noteParentAlive(now) {
    if (now - this.#gatewayTime > GATEWAY_SILENCE) this.#park();
  }

  /**
   * @param {Chunk} chunk
   * @param {number} now
   */
  takeFromGateway(chunk, now) {
    this.#gatewayTime = now;
    this.#acceptedAge = this.#listener.age(chunk);
    if (this.#selectRun(chunk)) this.#deliver(chunk, false);
  }

  /**
   * @param {Chunk} chunk It has been verified.
   * @param {boolean} isFromRoot
   */
  takeFromParent(chunk, isFromRoot = false) {
    if (this.#early[0]?.run !== chunk.run || chunk.isKeyframe || this.#earlySize > EARLY_LIMIT) this.#takeEarly();
    if (!this.#selectRun(chunk)) {
      this.#early.push(chunk);
      this.#earlySize += chunk.bytes.length;
    } else if (this.#next !== undefined || this.#listener.age(chunk) < AGE_LIMIT) {
      this.#deliver(chunk, true);
      const age = this.#listener.age(chunk);
      this.#acceptedAge = Math.min(this.#acceptedAge, age);
      if (isFromRoot && age > this.#acceptedAge + LATE_AGE) this.resume();
      else if (chunk.number < (this.#next ?? 0) && this.#mediaTime - chunk.mediaTime < LAG_LIMIT) this.#park();
    }
  }

  get #gatewayPosition() {
    return this.#coming.length > 0 ? { run: this.#coming.at(-1)?.run } : this.position;
  }

  /**
   * Begins the run of `chunk` if its turn has come. True when the chunk is of the present run.
   * @param {Chunk} chunk
   */
  #selectRun(chunk) {
    if (chunk.isKeyframe) this.#beginComing(this.#coming.findIndex(({ run }) => run === chunk.run) + 1);
    return chunk.run === this.#run;
  }

  /** @param {number} count */
  #beginComing(count) {
    for (const { run, begin } of this.#coming.splice(0, count)) {
      this.#run = run;
      this.#next = undefined;
      begin();
    }
  }

  #takeEarly() {
    this.#earlySize = 0;
    return this.#early.splice(0);
  }

  /**
   * @param {Chunk} chunk
   * @param {boolean} isFromParent
   */
  #deliver(chunk, isFromParent) {
    if (chunk.number !== this.#next && !(chunk.isKeyframe && chunk.number > (this.#next ?? -1))) return;
    this.#next = chunk.number + 1;
    this.#mediaTime = chunk.mediaTime;
    this.#listener.chunk(chunk, isFromParent);
  }

  #park() {
    if (this.#isParked) return;
    this.#isParked = true;
    this.#listener.request({ type: "park", run: this.#gatewayPosition.run });
  }
}
