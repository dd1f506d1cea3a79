// @ts-check
// The newest chunks of a run, which a page keeps for children that are new or have lost their parent.

/** @import { Chunk } from "../player/chunk.js" */
/** @typedef {{ run?: number, from?: number }} Position The first chunk that a page lacks. */

/** It keeps all since the last keyframe, and so many seconds at least. */
const LEAST_SECONDS = 6;
const BYTE_LIMIT = 32 << 20;

export class Backlog {
  /** @type {Chunk[]} */
  #chunks = [];
  #size = 0;
  #keyframeNumber = Infinity;

  /** @param {Chunk} chunk */
  append(chunk) {
    const chunks = this.#chunks;
    if (chunk.isKeyframe) this.#keyframeNumber = chunk.number;
    chunks.push(chunk);
    this.#size += chunk.bytes.length;
    const isOld = () => chunks[0].number < this.#keyframeNumber && chunk.mediaTime - chunks[0].mediaTime > LEAST_SECONDS;
    while (chunks.length > 1 && (this.#size > BYTE_LIMIT || isOld())) this.#size -= chunks.shift()?.bytes.length ?? 0;
  }

  clear() {
    this.#chunks = [];
    this.#size = 0;
    this.#keyframeNumber = Infinity;
  }

  /**
   * The chunks from `position` on if they are kept, and else those from the newest keyframe on.
   * @param {Position} position
   */
  since({ run, from = -1 } = {}) {
    const [oldest] = this.#chunks;
    const first = oldest && oldest.run === run && from >= oldest.number ? from : this.#keyframeNumber;
    return this.#chunks.filter(({ number }) => number >= first);
  }
}
