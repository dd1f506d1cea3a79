// @ts-check
// Plays kept chunks from one time on, across their runs and gaps. Times are Unix seconds, unless they are the media's.
import { Buffers } from "./buffers.js";
import { now } from "./clock.js";

/** @import { Chunk } from "./chunk.js" */
/** @import { Track } from "./codecs.js" */
/** @import { Kept, RecentChunks } from "./recent.js" */

/**
 * @typedef {object} ReplayListener
 * @property {() => boolean} isComplete No more chunks will come.
 * @property {() => void} leaving The video is about to get another source.
 * @property {() => void} attached It has one, and stands.
 * @property {() => void} starved It has played all that has come.
 * @property {() => void} ended
 * @property {() => void} failed
 */

/** So many seconds are given to the browser ahead of the picture. */
const AHEAD = 10;
/** If the wanted time has not arrived so long after the keyframe before it, playback begins at that keyframe. */
const START_TIMEOUT = 1;
/** Browsers stop so many seconds before the end of what is buffered, at most. */
const STALL_MARGIN = 0.5;
const END_MARGIN = 0.1;

export class ReplayPlayback {
  chunks;
  /** Those of the present run. @type {Track[]} */
  tracks = [];
  #video;
  #listener;
  #closing = new AbortController();
  /** @type {Buffers | undefined} */
  #buffers;
  #nextIndex;
  /** The chunks of the present run that the browser has and has not played, and the one before. @type {Kept[]} */
  #given = [];
  /** The time to begin the present run at, until it has begun. @type {number | undefined} */
  #wantedTime;
  #startDeadline = 0;
  #isOpen = false;

  /**
   * @param {HTMLVideoElement} video
   * @param {RecentChunks} chunks They have a keyframe.
   * @param {number} time
   * @param {ReplayListener} listener
   */
  constructor(video, chunks, time, listener) {
    this.chunks = chunks;
    this.#video = video;
    this.#listener = listener;
    this.#nextIndex = chunks.keyframeIndex(time);
    const options = { signal: this.#closing.signal };
    video.addEventListener("error", () => listener.failed(), options);
    video.addEventListener("waiting", () => this.#noteWait(), options);
    video.addEventListener("ended", () => video.ended && this.#beginRun(), options);
    this.#beginRun(time);
  }

  /** The time of the picture. */
  get position() {
    if (this.#wantedTime !== undefined) return this.#wantedTime;
    const position = this.#video.currentTime;
    const { chunk, time } = this.#given.findLast((each) => each.chunk.mediaTime <= position) ?? this.#given[0];
    return time + position - chunk.mediaTime;
  }

  get hasMoreToPlay() {
    return this.#video.readyState > 2;
  }

  /** Gives the browser the chunks that are due, and moves it over gaps. */
  advance() {
    if (!this.#isOpen) return;
    this.#give();
    const video = this.#video, { buffered } = video, position = video.currentTime;
    /** @type {[number, number][]} */
    const ranges = Array.from({ length: buffered.length }, (_, index) => [buffered.start(index), buffered.end(index)]);
    if (this.#wantedTime !== undefined) return this.#start(this.#wantedTime, ranges);
    // Firefox may reach the end without the event.
    const isOver = this.#buffers?.hasEnded && !video.paused && position > (ranges.at(-1)?.[1] ?? 0) - END_MARGIN;
    if (isOver) return this.#beginRun();
    const next = ranges.find(([from]) => from > position + 0.01);
    const isStuck = !ranges.some(([from, to]) => from <= position + 0.01 && position < to - STALL_MARGIN);
    if (next && isStuck && video.readyState < 3) video.currentTime = next[0];
    while (this.#given[1]?.chunk.mediaTime < position - 1) this.#given.shift();
  }

  close() {
    this.#closing.abort();
    this.#buffers?.close();
    this.#isOpen = false;
  }

  /** @param {number} [time] */
  #beginRun(time) {
    while (this.chunks.at(this.#nextIndex)?.chunk.isKeyframe === false) this.#nextIndex++;
    const first = this.chunks.at(this.#nextIndex);
    if (!first) return this.#listener.ended();
    if (this.#buffers) this.#listener.leaving();
    this.#buffers?.close();
    this.tracks = first.run.tracks;
    this.#given = [];
    this.#isOpen = false;
    this.#wantedTime = Math.max(time ?? 0, first.time);
    this.#startDeadline = now() + START_TIMEOUT;
    this.#buffers = new Buffers(this.#video, first.run.tracks, /** @type {Chunk} */ (first.run.initialization), {
      updated: () => {
        this.#isOpen = true;
        if (this.#buffers?.hasRefusedStart) this.#listener.failed();
        else this.advance();
      },
      failed: () => this.#listener.failed(),
    });
    this.#listener.attached();
  }

  /** True when the present run has no further chunk. */
  get #isAtEnd() {
    const next = this.chunks.at(this.#nextIndex), last = this.#given.at(-1);
    if (next) return last !== undefined && next.chunk.run !== last.chunk.run;
    return this.#nextIndex < this.chunks.firstIndex || this.#listener.isComplete();
  }

  #give() {
    const hasEnough = (/** @type {Kept} */ last) =>
      this.#wantedTime === undefined
        ? last.chunk.mediaTime > this.#video.currentTime + AHEAD
        : last.time > this.#wantedTime + STALL_MARGIN * 2;
    for (let next = this.chunks.at(this.#nextIndex); next && !this.#isAtEnd; next = this.chunks.at(++this.#nextIndex)) {
      const last = this.#given.at(-1);
      if (last && hasEnough(last)) return;
      this.#given.push(next);
      this.#buffers?.append(next.chunk);
    }
    if (!this.#isAtEnd) return;
    if (this.#given.length > 0) this.#buffers?.end();
    else this.#listener.ended();
  }

  /**
   * @param {number} time
   * @param {[number, number][]} ranges
   */
  #start(time, ranges) {
    if (ranges.length === 0 || this.#video.readyState === 0) {
      // A run of a few frames may have nothing that both tracks cover.
      if (this.#buffers?.hasEnded && now() > this.#startDeadline) this.#beginRun();
      return;
    }
    const kept = this.#given.find((each) => each.time >= time);
    const target = kept ? kept.chunk.mediaTime - Math.min(kept.time - time, 0.1) : Infinity;
    const range = ranges.find(([, to]) => target < to);
    if (!range && !this.#buffers?.hasEnded && (kept || now() < this.#startDeadline)) return;
    const [from, to] = range ?? ranges[ranges.length - 1];
    this.#wantedTime = undefined;
    this.#video.currentTime = Math.max(from, range ? target : this.#buffers?.hasEnded ? to - END_MARGIN : from);
  }

  #noteWait() {
    const isUnderWay = this.#wantedTime === undefined && !this.#video.seeking;
    if (isUnderWay && !this.chunks.at(this.#nextIndex) && !this.#isAtEnd) this.#listener.starved();
    this.advance();
  }
}
