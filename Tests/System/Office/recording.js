// One replay at the gateway. The recording has the source's rendition, from an hour before the office opens.
import { CHUNK_SECONDS, Run, SCALE } from "./stream.js";
import { time } from "./time.js";

/** The Unix time at which virtual time begins. */
export const UNIX_START = 1_900_000_000;
export const RECORDING = { rewind: 7_200_000, spans: [{ from: (UNIX_START - 3600) * 1000 }] };
/** The recording ends so many seconds before the live stream, and a replay is sent so far ahead. */
const RECORDING_LAG = 1.3, LEAD_LIMIT = 8;

export class Replay {
  /** What the node has said: `waiting`, `refused`, or a limit of bytes. */
  grant = "waiting";
  hasBegun = false;

  constructor({ at, replay }, plan, key) {
    this.id = replay;
    this.position = at / 1000;
    this.start = Math.floor(this.position / plan.gop) * plan.gop;
    this.run = new Run("source", plan.rate, plan, key);
    new Uint8Array(this.run.initialization)[1] = 8;
  }

  get #nextTime() {
    return this.start + this.run.chunks.length * CHUNK_SECONDS;
  }

  get lead() {
    return Math.max(0, this.#nextTime - CHUNK_SECONDS - this.position);
  }

  get isAhead() {
    return this.lead >= LEAD_LIMIT;
  }

  get hasEnded() {
    return this.#nextTime > UNIX_START + time.now - RECORDING_LAG;
  }

  /** Returns the next chunk, and its size. */
  next() {
    const microseconds = BigInt(Math.round(this.#nextTime * 1e6));
    this.run.append();
    const { data } = this.run.chunks.at(-1), view = new DataView(data);
    view.setUint8(1, view.getUint8(1) | 8);
    view.setBigInt64(18, microseconds);
    return [data, data.byteLength * SCALE];
  }
}
