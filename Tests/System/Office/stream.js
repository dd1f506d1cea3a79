// The chunks of one run of one rendition, as the gateway keeps them.
import { randomOf, time } from "./time.js";

export const CHUNK_SECONDS = 0.1;
/** Each byte of a binary message stands for so many, which saves copying. */
export const SCALE = 32;
/** A client that is so far behind skips to a newer keyframe. */
const LAG_LIMIT = 3;
/** In an even stream, a keyframe is as large as so many other chunks. */
const KEYFRAME_WEIGHT = 3;

export class Run {
  chunks = [];
  keyframe = 0;
  /** Its measured bytes a second. */
  rate;
  #level = 1;

  /** A keyframe holds the bytes of `burst` seconds, unless that is 0. `key` is the byte that signs its chunks. */
  constructor(name, nominalRate, { gop, burst, seed }, key) {
    Object.assign(this, { name, nominalRate, key, gopCount: Math.round(gop / CHUNK_SECONDS) });
    this.keyframeWeight = burst ? burst * (this.gopCount - 1) / (gop - burst) : KEYFRAME_WEIGHT;
    this.random = randomOf(seed + 4e9);
    this.id = Math.floor(Math.random() * 2 ** 32);
    this.initialization = this.#message([2, 0], 1400);
  }

  append() {
    const number = this.chunks.length;
    const isKeyframe = number % this.gopCount === 0;
    if (isKeyframe || number === 10) this.rate = number > 0 ? Math.round(this.nominalRate * this.#level) : undefined;
    if (isKeyframe) this.keyframe = number;
    if (isKeyframe) this.#level = 0.95 + 0.1 * this.random();
    const weight = (isKeyframe ? this.keyframeWeight : 1) * this.gopCount / (this.gopCount - 1 + this.keyframeWeight);
    const data = this.#message([1, isKeyframe ? 5 : 4], this.nominalRate * CHUNK_SECONDS * this.#level * weight);
    new Uint8Array(data).fill(this.key, -64);
    this.chunks.push({ data, arrival: time.now });
  }

  /** The number of the chunk for a client that has `wanted` one. */
  numberFor(wanted) {
    const isStale = wanted < this.keyframe && time.now - this.chunks[wanted].arrival > LAG_LIMIT;
    return wanted === undefined || isStale ? this.keyframe : wanted;
  }

  #message([kind, flags], size) {
    const view = new DataView(new ArrayBuffer(Math.round(size / SCALE)));
    view.setUint8(0, kind);
    view.setUint8(1, flags);
    view.setUint32(2, this.id);
    view.setUint32(6, this.chunks.length);
    view.setBigInt64(10, BigInt(Math.round(this.chunks.length * CHUNK_SECONDS * 1e6)));
    view.setBigInt64(18, BigInt(time.millisecond * 1000));
    view.setUint32(26, 1);
    return view.buffer;
  }
}
