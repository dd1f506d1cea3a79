// @ts-check
// A MediaSource with one SourceBuffer for each track of a run.
import { captionsOf } from "./captions.js";
import { mediaType } from "./codecs.js";

/** @import { Chunk } from "./chunk.js" */
/** @import { Track } from "./codecs.js" */

/** The browser's kind of MediaSource; iPhones have only the managed one. @type {typeof MediaSource | undefined} */
export const Source = globalThis.MediaSource ?? Reflect.get(globalThis, "ManagedMediaSource");

/** Seconds before the playback position that are removed at once. */
const TRIM_INTERVAL = 8;

/** @param {Uint8Array<ArrayBuffer>[]} parts */
function joined(parts) {
  if (parts.length === 1) return parts[0];
  const whole = new Uint8Array(parts.reduce((size, part) => size + part.length, 0));
  parts.reduce((offset, part) => (whole.set(part, offset), offset + part.length), 0);
  return whole;
}

export class Buffers {
  /** @type {{ kind: Track["kind"], buffer: SourceBuffer }[]} */
  #tracks = [];
  /** @type {Chunk | undefined} */
  #initialization;
  /** @type {Chunk[]} */
  #queue = [];
  /** What is to be done before the first chunk of another run. @type {Map<Chunk, () => void>} */
  #changes = new Map();
  /** The times of the buffered keyframes. @type {number[]} */
  #keyframes = [];
  /** It has begun at a recovery point. @type {boolean | undefined} */
  #hasOpenStart;
  /** No chunk follows those in the queue. */
  #isEnding = false;
  #source = new (/** @type {typeof MediaSource} */ (Source))();
  #video;
  #listener;
  #closing = new AbortController();

  /**
   * Attaches to `video`. `updated` is called whenever all tracks have taken what they were given.
   * @param {HTMLVideoElement} video
   * @param {Track[]} tracks
   * @param {Chunk} initialization
   * @param {{ updated: () => void, failed: (message: string) => void }} listener
   */
  constructor(video, tracks, initialization, listener) {
    this.#video = video;
    this.#initialization = initialization;
    this.#listener = listener;
    const source = this.#source;
    const { signal } = this.#closing;
    const url = URL.createObjectURL(source);
    signal.addEventListener("abort", () => URL.revokeObjectURL(url));
    source.addEventListener("sourceopen", () =>
      this.#attempt(() => {
        source.duration = Infinity;
        this.#tracks = tracks.map((track) => ({ kind: track.kind, buffer: source.addSourceBuffer(mediaType(track)) }));
        for (const { buffer } of this.#tracks) buffer.addEventListener("updateend", () => this.#update(), { signal });
        this.#update();
      }), { once: true, signal });
    // A ManagedMediaSource opens only where AirPlay is ruled out.
    video.disableRemotePlayback = true;
    video.src = url;
    captionsOf(video)?.restart();
  }

  /** @param {Chunk} chunk */
  append(chunk) {
    // A tab that has never been shown does not open its source.
    if (this.#tracks.length === 0 && chunk.isKeyframe) this.#queue = [];
    this.#queue.push(chunk);
    if (!chunk.isInitialization) captionsOf(this.#video)?.take(chunk);
    this.#isEnding = false;
    if (this.#isIdle) this.#attempt(() => this.#write());
  }

  /**
   * The chunks that follow are of another run, whose times are `offset` behind the element's. False if it is too
   * early for that.
   * @param {Track[]} tracks
   * @param {Chunk} initialization
   * @param {number} offset
   */
  change(tracks, initialization, offset) {
    const kinds = (/** @type {{ kind: string }[]} */ list) => list.map(({ kind }) => kind).join();
    if (kinds(tracks) !== kinds(this.#tracks)) return false;
    this.#changes.set(initialization, () =>
      this.#tracks.forEach(({ buffer }, index) => {
        buffer.changeType(mediaType(tracks[index]));
        buffer.timestampOffset = offset;
      }));
    this.append(initialization);
    return true;
  }

  /** Lets the video play to the end of what it has been given. */
  end() {
    this.#isEnding = true;
    if (this.#isIdle) this.#attempt(() => this.#write());
  }

  get hasEnded() {
    return this.#source.readyState === "ended";
  }

  /** The browser has dropped the recovery point that it was given first, and all that follows. */
  get hasRefusedStart() {
    const video = this.#tracks.find(({ kind }) => kind === "video");
    return this.#hasOpenStart === true && this.#keyframes.length > 0 && video?.buffer.buffered.length === 0;
  }

  close() {
    this.#closing.abort();
  }

  get #isIdle() {
    return this.#tracks.length > 0 && !this.#tracks.some(({ buffer }) => buffer.updating);
  }

  #update() {
    if (!this.#isIdle) return;
    this.#listener.updated();
    if (this.#isIdle) this.#attempt(() => this.#trim() || this.#write());
  }

  #write() {
    const end = this.#queue.findIndex((chunk, index) => index > 0 && this.#changes.has(chunk));
    const chunks = this.#queue.splice(0, end < 0 ? Infinity : end);
    this.#changes.get(chunks[0])?.();
    this.#changes.delete(chunks[0]);
    for (const { isKeyframe, isRecoveryPoint, mediaTime } of chunks) {
      this.#hasOpenStart ??= isRecoveryPoint;
      if (isKeyframe && (this.#hasOpenStart || !isRecoveryPoint)) this.#keyframes.push(mediaTime);
    }
    if (this.#initialization) chunks.unshift(this.#initialization);
    this.#initialization = undefined;
    for (const { kind, buffer } of this.#tracks) {
      const parts = chunks.map((chunk) => chunk[kind]).filter((part) => part.length > 0);
      if (parts.length > 0) buffer.appendBuffer(joined(parts));
    }
    if (this.#isEnding && this.#isIdle && !this.hasEnded) this.#source.endOfStream();
  }

  /** Removes what has been played, up to a keyframe: a removal also takes all frames that depend on it. */
  #trim() {
    const position = this.#video.currentTime;
    const index = this.#keyframes.findLastIndex((time) => time < position - 2);
    if (index < 1 || this.#keyframes[index] - this.#keyframes[0] < TRIM_INTERVAL) return false;
    // A keyframe behind a gap begins before its chunk's time, so the removal ends one earlier.
    for (const { buffer } of this.#tracks) buffer.remove(0, this.#keyframes[index - 1]);
    this.#keyframes.splice(0, index);
    return true;
  }

  /** @param {() => unknown} action */
  #attempt(action) {
    if (this.#closing.signal.aborted) return;
    try {
      action();
    } catch (error) {
      this.#listener.failed(this.#video.error?.message || String(error));
    }
  }
}
