// @ts-check
// Plays the chunks of one run in a video element, near a target.
import { Buffers } from "./buffers.js";
import { now } from "./clock.js";
import { Steering } from "./steering.js";

/** @import { Chunk } from "./chunk.js" */
/** @import { Failure, Track } from "./codecs.js" */
/** @import { AdaptiveTarget } from "./target.js" */

/** Playback has failed when it stands still while chunks come for so many seconds. */
const STUCK_LIMIT = 4;
/** Every WebKit browser names this vendor, also on Linux. */
const IS_WEBKIT = navigator.vendor === "Apple Computer, Inc.";

export class Playback {
  #video;
  #target;
  #buffers;
  #onFailure;
  #steering = new Steering(!IS_WEBKIT);
  #closing = new AbortController();
  /** @type {number | undefined} */
  #bufferEnd;
  /** It has played since the last seek, so that a wait is a stall. */
  #isUnderWay = false;
  #playedTime = 0;
  /** The position at the last chunk, and when that came. */
  #last = { position: 0, time: now() };
  #stuckTime = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #resumption;
  /** When each track last had a fragment. */
  #arrivals;

  /**
   * @param {HTMLVideoElement} video
   * @param {Track[]} tracks
   * @param {Chunk} initialization
   * @param {AdaptiveTarget} target
   * @param {(failure: Failure) => void} onFailure Called once, after it has closed.
   */
  constructor(video, tracks, initialization, target, onFailure) {
    this.#video = video;
    this.#target = target;
    this.#onFailure = onFailure;
    this.hasAudio = tracks.some(({ kind }) => kind === "audio");
    this.#arrivals = new Map(tracks.map(({ kind }) => [kind, this.#last.time]));
    target.restart();
    const options = { signal: this.#closing.signal };
    video.addEventListener("error", () => this.#fail(video.error?.message ?? ""), options);
    video.addEventListener("waiting", () => this.#noteWait(), options);
    video.addEventListener("seeked", () => this.#steering.noteSeeked(now()), options);
    // Timers are throttled in hidden tabs; these events and the chunks are not.
    video.addEventListener("timeupdate", () => this.#steer(), options);
    this.#buffers = new Buffers(video, tracks, initialization, {
      updated: () => this.#noteUpdate(),
      failed: (message) => this.#fail(message),
    });
  }

  /** @param {Chunk} chunk */
  append(chunk) {
    this.#buffers.append(chunk);
    const video = this.#video, time = now();
    const played = video.currentTime - this.#last.position;
    if (played > 0 && played < 2 * (time - this.#last.time) + 0.1 && !video.seeking) {
      this.#playedTime += played;
      this.#isUnderWay = true;
    }
    for (const kind of this.#arrivals.keys()) if (chunk[kind].length > 0) this.#arrivals.set(kind, time);
    const isTrackAway = time - Math.min(...this.#arrivals.values()) > 1;
    const isExcused = played !== 0 || isTrackAway || video.paused || video.playbackRate === 0 || document.hidden;
    this.#stuckTime = isExcused ? 0 : this.#stuckTime + Math.min(time - this.#last.time, 0.1);
    this.#last = { position: video.currentTime, time };
    if (this.#stuckTime > STUCK_LIMIT) this.#fail("playback stands still");
  }

  /**
   * Goes on with another run; see `Buffers.change`.
   * @param {Track[]} tracks
   * @param {Chunk} initialization
   * @param {number} offset
   */
  change(tracks, initialization, offset) {
    return this.#buffers.change(tracks, initialization, offset);
  }

  /** How many seconds are buffered. */
  get #ahead() {
    return (this.#bufferEnd ?? 0) - this.#video.currentTime;
  }

  get hasMoreToPlay() {
    return this.#isUnderWay && this.#ahead > 1;
  }

  close() {
    this.#closing.abort();
    clearTimeout(this.#resumption);
    this.#buffers.close();
  }

  /**
   * @param {string} message
   * @param {boolean} isCertain
   */
  #fail(message, isCertain = false) {
    if (this.#closing.signal.aborted) return;
    this.close();
    this.#onFailure({ message, hasPlayed: this.#playedTime > 1, isCertain });
  }

  #noteWait() {
    if (this.#isUnderWay && !this.#video.seeking) this.#target.noteStall(now(), this.#ahead);
    this.#isUnderWay = false;
  }

  #noteUpdate() {
    if (this.#buffers.hasRefusedStart) return this.#fail("the video has no IDR picture", true);
    const { buffered } = this.#video;
    const end = buffered.length > 0 ? buffered.end(buffered.length - 1) : undefined;
    if (end !== undefined && end !== this.#bufferEnd) {
      this.#target.noteArrival(now(), this.#bufferEnd ?? end, end);
    }
    this.#bufferEnd = end;
    this.#steer();
  }

  #steer() {
    const video = this.#video, { buffered } = video, time = now();
    const target = this.#target.position(time);
    if (target === undefined || buffered.length === 0 || video.readyState === 0) return;
    /** @type {[number, number][]} */
    const ranges = Array.from({ length: buffered.length }, (_, index) => [buffered.start(index), buffered.end(index)]);
    // A seek into buffered media ends by itself.
    if (video.seeking && ranges.some(([from, to]) => video.currentTime >= from && video.currentTime < to)) return;
    const { rate, keepsPitch = false, seek, wait, hasUnderrun } = this.#steering.decide({
      now: time,
      position: video.currentTime,
      target,
      margin: this.#target.margin(time),
      tolerance: this.#target.tolerance,
      ranges,
      isAudible: this.hasAudio && !video.muted,
    });
    // A picture that stands has no events, and the next chunk may be a large keyframe.
    clearTimeout(this.#resumption);
    if (wait !== undefined) this.#resumption = setTimeout(() => this.#steer(), Math.ceil(wait * 1000) + 1);
    if (hasUnderrun && this.#isUnderWay) this.#target.noteUnderrun(time, this.#ahead);
    if (video.preservesPitch !== keepsPitch) video.preservesPitch = keepsPitch;
    if (video.playbackRate !== rate) video.playbackRate = rate;
    if (seek !== undefined) [video.currentTime, this.#isUnderWay] = [seek, false];
  }
}
