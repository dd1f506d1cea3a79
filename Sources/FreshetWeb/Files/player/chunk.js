// @ts-check
// The binary messages of the feed, and the order of its chunks.

/**
 * The cues of one language. Each is shown until the next, from `offset` microseconds after its chunk's time.
 * @typedef {{ id: string, language: string | null, cues: { offset: number, text: string }[] }} CaptionTrack
 */

/**
 * @typedef {object} Chunk
 * @property {boolean} isInitialization It holds the run's initialisation segments instead of fragments.
 * @property {boolean} isKeyframe
 * @property {boolean} isRecoveryPoint Its keyframe is no IDR picture, and Chromium does not begin at it.
 * @property {boolean} isSigned
 * @property {boolean} isReplay
 * @property {number} run
 * @property {number} number
 * @property {number} mediaTime Its decoding time, in seconds.
 * @property {number} gatewayTime The gateway's time for `mediaTime`, in seconds. In a replay, that is Unix time.
 * @property {Uint8Array<ArrayBuffer>} video
 * @property {Uint8Array<ArrayBuffer>} audio
 * @property {CaptionTrack[]} [captions]
 * @property {Uint8Array<ArrayBuffer>} bytes The whole message.
 */

export const SIGNATURE_SIZE = 64;
const HEADER_SIZE = 30;
const CHUNK = 1, INITIALIZATION = 2, PADDING = 3;
/** A box of captions has its size, then "free" and "text", and then JSON. */
const CAPTION_TAG = 0x66726565_74657874n, CAPTION_HEADER_SIZE = 12;

/** @param {ArrayBuffer} message */
export const isPadding = (message) => new Uint8Array(message)[0] === PADDING;

/**
 * The captions in front of a chunk's first fragment. Browsers skip their box.
 * @param {DataView<ArrayBuffer>} media
 * @returns {CaptionTrack[] | undefined}
 */
function parseCaptions(media) {
  if (media.byteLength < CAPTION_HEADER_SIZE || media.getBigUint64(4) !== CAPTION_TAG) return undefined;
  try {
    const size = media.getUint32(0) - CAPTION_HEADER_SIZE;
    return JSON.parse(new TextDecoder().decode(new Uint8Array(media.buffer, media.byteOffset + CAPTION_HEADER_SIZE, size)));
  } catch {
    return undefined;
  }
}

/**
 * Reads a binary message; undefined for one that is damaged or of an unknown kind.
 * @param {ArrayBuffer} message
 * @returns {Chunk | undefined}
 */
export function parseChunk(message) {
  if (message.byteLength < HEADER_SIZE) return undefined;
  const view = new DataView(message);
  const kind = view.getUint8(0), videoSize = view.getUint32(26), isSigned = (view.getUint8(1) & 4) === 4;
  const audioSize = message.byteLength - HEADER_SIZE - videoSize - (isSigned ? SIGNATURE_SIZE : 0);
  if ((kind !== CHUNK && kind !== INITIALIZATION) || audioSize < 0) return undefined;
  return {
    isInitialization: kind === INITIALIZATION,
    isKeyframe: (view.getUint8(1) & 1) === 1,
    isRecoveryPoint: (view.getUint8(1) & 2) === 2,
    isSigned,
    isReplay: (view.getUint8(1) & 8) === 8,
    run: view.getUint32(2),
    number: view.getUint32(6),
    mediaTime: Number(view.getBigInt64(10)) / 1e6,
    gatewayTime: Number(view.getBigInt64(18)) / 1e6,
    video: new Uint8Array(message, HEADER_SIZE, videoSize),
    audio: new Uint8Array(message, HEADER_SIZE + videoSize, audioSize),
    captions: parseCaptions(new DataView(message, HEADER_SIZE, videoSize + audioSize)),
    bytes: new Uint8Array(message),
  };
}

/** Lets through the chunks of one run that can be decoded: each once, and after a gap from a keyframe on. */
export class ChunkOrder {
  /** The number that follows the newest chunk; undefined before the first. @type {number | undefined} */
  next;
  #needsKeyframe = true;

  /** @param {number} run */
  constructor(run) {
    this.run = run;
  }

  /** The decoder has lost its state. */
  awaitKeyframe() {
    this.#needsKeyframe = true;
  }

  /** @param {Pick<Chunk, "run" | "number" | "isKeyframe">} chunk */
  accepts({ run, number, isKeyframe }) {
    if (run !== this.run || number < (this.next ?? 0)) return false;
    this.#needsKeyframe = !isKeyframe && (this.#needsKeyframe || number !== this.next);
    this.next = number + 1;
    return !this.#needsKeyframe;
  }
}
