// Stands in for the modules that need a real video element. The target, the steering and rewinding are the page's own.
import { Steering } from "../../../Sources/FreshetWeb/Files/player/steering.js";
import { CHUNK_SECONDS } from "./stream.js";
import { time } from "./time.js";

export const Source = { isTypeSupported: () => true };

export class Video {
  paused = false;
  playbackRate = 1;
  /** What is buffered without a gap. */
  start = 0;
  end = 0;
  #position = 0;
  #playedTime = 0;
  #time = 0;
  #listeners = {};

  get currentTime() {
    this.advance();
    return this.#position;
  }

  set currentTime(position) {
    this.advance();
    this.#position = position;
  }

  /** For how many seconds the picture has moved. */
  get playedTime() {
    this.advance();
    return this.#playedTime;
  }

  get readyState() {
    return this.currentTime < this.end - 0.001 ? 4 : 2;
  }

  get buffered() {
    return { length: this.end > this.start ? 1 : 0, start: () => this.start, end: () => this.end };
  }

  get played() {
    return { length: this.playedTime > 0 ? 1 : 0 };
  }

  removeAttribute() {}

  load() {
    this.advance();
    Object.assign(this, { start: 0, end: 0, currentTime: 0, paused: true, ended: false, playbackRate: 1 });
  }

  advance() {
    const span = this.playbackRate && Math.min(time.now - this.#time, (this.end - this.#position) / this.playbackRate);
    this.#time = time.now;
    if (span <= 0 || this.paused) return;
    this.#position += span * this.playbackRate;
    this.#playedTime += span;
  }

  play() {
    this.advance();
    this.paused = false;
    return Promise.resolve();
  }

  addEventListener(name, action, { signal } = {}) {
    (this.#listeners[name] ??= []).push(() => signal?.aborted || action());
  }

  fire(name) {
    for (const action of [...this.#listeners[name] ?? []]) action();
  }
}

export class Controls {
  captions = { restart() {}, choose() {} };

  constructor(tab) {
    this.tab = tab;
    this.video = tab.video;
    this.seekBar = tab.seekBar = { say: (notice) => tab.notice = notice };
  }

  show({ sentence, past }) {
    Object.assign(this.tab, { sentence, past });
  }

  keepPicture() {}
}

/** The buffers of a replay. The video does not move before it has been given its first position. */
export class Buffers {
  hasEnded = false;
  #isWaiting = false;
  #watching = setInterval(() => this.#watch(), 100);

  constructor(video, _tracks, _initialization, listener) {
    Object.assign(this, { video, listener });
    video.load();
    this.#update();
  }

  append({ mediaTime }) {
    const { video } = this;
    video.advance();
    if (video.end === 0) video.start = video.currentTime = mediaTime;
    video.end = mediaTime + CHUNK_SECONDS;
    this.hasEnded = false;
    this.#update();
  }

  end() {
    this.hasEnded = true;
  }

  close() {
    clearInterval(this.#watching);
    clearTimeout(this.updating);
  }

  #update() {
    clearTimeout(this.updating);
    this.updating = time.after(0, time.tab, () => this.listener.updated());
  }

  #watch() {
    const { video } = this, isWaiting = video.end > 0 && video.readyState < 4;
    video.ended = isWaiting && this.hasEnded;
    if (video.ended) video.fire("ended");
    else if (isWaiting && !this.#isWaiting) video.fire("waiting");
    this.#isWaiting = isWaiting;
  }
}

export class Playback {
  #steering = new Steering();
  #count = 0;
  #resumption;

  constructor(video, _tracks, _initialization, target) {
    Object.assign(this, { video, target });
    target.restart();
  }

  append({ mediaTime }) {
    const { video, target } = this;
    const { now } = time;
    const isFirst = this.#count++ === 0;
    if (!isFirst && video.readyState < 4 && now - this.appendTime > 1.5 * CHUNK_SECONDS) target.noteStall(now, 0);
    this.appendTime = now;
    const before = isFirst ? mediaTime : video.end;
    if (isFirst || mediaTime > video.end + 0.01) video.start = video.currentTime = mediaTime;
    video.end = Math.max(before, mediaTime + CHUNK_SECONDS);
    if (isFirst) video.fire("loadeddata");
    if (video.end > before) target.noteArrival(now, before, video.end);
    // Steering at each chunk would take half of the sweep's time.
    if (this.#count % 4 === 0 || Math.abs(video.playbackRate - 1) > 0.2) this.#steer(now);
  }

  change() {
    return true;
  }

  close() {
    clearTimeout(this.#resumption);
    this.video.end = this.video.currentTime;
  }

  #steer(now) {
    const { video, target } = this;
    const { rate, seek, wait } = this.#steering.decide({
      now,
      position: video.currentTime,
      target: target.position(now),
      margin: target.margin(now),
      tolerance: target.tolerance,
      ranges: [[video.start, video.end]],
      isAudible: true,
    });
    clearTimeout(this.#resumption);
    if (wait !== undefined) this.#resumption = setTimeout(() => this.#steer(time.now), Math.ceil(wait * 1000) + 1);
    video.playbackRate = rate;
    if (seek !== undefined) video.currentTime = seek;
  }
}
