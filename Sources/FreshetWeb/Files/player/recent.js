// @ts-check
// The last minute of the chunks that a page has had, live or from a replay. Times are Unix seconds.

/** @import { Chunk } from "./chunk.js" */
/** @import { Track } from "./codecs.js" */
/** @typedef {{ run: number, tracks: Track[], initialization?: Chunk }} KeptRun */
/** @typedef {{ chunk: Chunk, run: KeptRun, time: number }} Kept `time` is when the chunk was live. */

const KEPT_SECONDS = 60;
const BYTE_LIMIT = 64 << 20;
/** Chunks are missing where two that do not follow each other are further apart. */
const HOLE_SECONDS = 2;

export class RecentChunks {
  /** The index of the oldest chunk. */
  firstIndex = 0;
  /** @type {Kept[]} */
  #kept = [];
  /** The seconds that they play for. */
  #duration = 0;
  #size = 0;

  get start() {
    return this.#kept.find(({ chunk }) => chunk.isKeyframe)?.time ?? Infinity;
  }

  get end() {
    return this.#kept.at(-1)?.time ?? -Infinity;
  }

  /** @param {Kept} next */
  append(next) {
    const kept = this.#kept, last = kept.at(-1);
    if (last?.chunk.run === next.chunk.run && next.chunk.number <= last.chunk.number) return;
    kept.push(next);
    this.#size += next.chunk.bytes.length;
    this.#duration += last ? step(last, next) : 0;
    while (kept.length > 1 && (this.#size > BYTE_LIMIT || this.#duration > KEPT_SECONDS)) {
      this.#size -= kept[0].chunk.bytes.length;
      this.#duration -= step(kept[0], kept[1]);
      kept.shift();
      this.firstIndex++;
    }
  }

  /**
   * @param {number} index
   * @returns {Kept | undefined}
   */
  at(index) {
    return this.#kept[index - this.firstIndex];
  }

  /**
   * True when it has the picture of `time`.
   * @param {number} time
   */
  has(time) {
    const index = this.#kept.findIndex((each) => each.time > time);
    if (index < 1 || time < this.start) return false;
    const [before, after] = this.#kept.slice(index - 1);
    return after.time - before.time < HOLE_SECONDS || after.chunk.number === before.chunk.number + 1;
  }

  /**
   * The index of the last keyframe up to `time`, or else of the first one.
   * @param {number} time
   */
  keyframeIndex(time) {
    const latest = Math.max(time, this.start);
    return this.firstIndex + this.#kept.findLastIndex((each) => each.chunk.isKeyframe && each.time <= latest);
  }
}

/**
 * The seconds from one chunk to the next, without an outage between them.
 * @param {Kept} first
 * @param {Kept} second
 */
function step(first, second) {
  return Math.min(Math.max(second.time - first.time, 0), HOLE_SECONDS);
}
