// @ts-check
// Plays the past of a channel: from the page's last minute where that has it, and else from the gateway's recording.
// Times are Unix seconds of the gateway's clock.
import { now } from "./clock.js";
import { ReplayRequest } from "./fetching.js";
import { RecentChunks } from "./recent.js";
import { ReplayPlayback } from "./replay.js";
import { capitalized } from "./sentences.js";
import { Spans, timeText } from "./spans.js";

/** @import { Chunk } from "./chunk.js" */
/** @import { Codecs } from "./codecs.js" */
/** @import { Run } from "./feed.js" */
/** @import { Kept } from "./recent.js" */
/** @import { Status } from "./sentences.js" */
/** @typedef {{ replay: number } & (({ type: "run" } & Run) | { type: "replay", state: string, reason?: string })} ReplayMessage */

/**
 * @typedef {object} RewindListener
 * @property {() => number | undefined} time The gateway's time, while that is known.
 * @property {(message: object) => void} send
 * @property {(isFresh: boolean) => void} request It must ask for the live feed or stop it, as `usesLive` says.
 * @property {() => void} leaving The video is about to get another source.
 * @property {() => void} attached It has one, and must play unless it is paused.
 * @property {(hasLiveChunks: boolean) => void} returned It must play live.
 * @property {(sentence: string) => void} notice
 */

/** A picture that is less than so many seconds behind the newest chunk has caught up. */
const LIVE_DISTANCE = 1;
/** The recording ends so many seconds before the live chunks begin, at most. */
const HANDOVER_DISTANCE = 5;
/** A replay that is paused for so many seconds gives up its place in the site's budget. */
const PAUSE_LIMIT = 20;
/** Playback goes on so many seconds after what the browser cannot decode, and gives up after so many failures in a row. */
const FAILURE_STEP = 2, FAILURE_LIMIT = 4;

export class Rewind {
  /** The page takes the live feed. It goes on doing that, and forwarding, while it plays its own last minute. */
  usesLive = true;
  speed = 1;
  #video;
  #codecs;
  #listener;
  /** @type {Status | undefined} */
  #status;
  #isConnected = false;
  /** The gateway's time minus the page's. @type {number | undefined} */
  #clockOffset;
  #live = new RecentChunks();
  /** @type {ReplayRequest | undefined} */
  #request;
  /** @type {ReplayPlayback | undefined} */
  #playback;
  /** The time of a picture that stands without a playback. @type {number | undefined} */
  #heldTime;
  /** The time of the link, until the spans are known. @type {number | undefined} */
  #linkedTime;
  /** @type {number | undefined} */
  #pausedSince;
  #transcodesAudio = false;
  #failures = { count: 0, time: -Infinity };
  /** @type {ReturnType<typeof setInterval> | undefined} */
  #ticking;

  /**
   * @param {HTMLVideoElement} video
   * @param {Codecs} codecs
   * @param {number | undefined} linkedTime
   * @param {RewindListener} listener
   */
  constructor(video, codecs, linkedTime, listener) {
    this.#video = video;
    this.#codecs = codecs;
    this.#linkedTime = linkedTime;
    this.#listener = listener;
  }

  /** True while the picture is not the live one. */
  get isActive() {
    return Boolean(this.#playback) || this.#heldTime !== undefined;
  }

  /** The tracks that it plays. */
  get tracks() {
    return this.#playback?.tracks;
  }

  get hasMoreToPlay() {
    return this.#playback?.hasMoreToPlay ?? false;
  }

  /** The time of the picture, or of the one that is about to come; undefined for the live one. */
  get position() {
    return this.#request?.isPending ? this.#request.time : this.#playback?.position ?? this.#heldTime;
  }

  /** The gateway's time; undefined before it is known, and for a channel without `rewind`. */
  get time() {
    const time = this.#status?.rewind ? this.#listener.time() : undefined;
    if (time !== undefined) this.#clockOffset = time - now();
    return this.#status?.rewind && this.#clockOffset !== undefined ? now() + this.#clockOffset : undefined;
  }

  get spans() {
    const { time } = this;
    return this.#status && time !== undefined ? new Spans(this.#status, time) : undefined;
  }

  get #isLive() {
    return this.#status?.state === "live";
  }

  close() {
    clearInterval(this.#ticking);
    this.#ticking = undefined;
    this.#playback?.close();
    this.#playback = this.#heldTime = undefined;
  }

  /** @param {Status} status */
  noteStatus(status) {
    this.#status = status;
    this.#isConnected = true;
    if (!status.rewind) this.#live = new RecentChunks();
    this.openLink();
    this.#sendRequest();
  }

  noteDisconnected() {
    this.#isConnected = false;
    this.#request?.interrupt();
  }

  /** The page has sent `play` or `stop`, which ends a replay. */
  noteRequest() {
    this.#request?.interrupt();
    this.#sendRequest();
  }

  /** Goes to the time of the link, once the spans are known. Without `rewind`, the gateway says why it cannot. */
  openLink() {
    const time = this.#linkedTime, status = this.#status;
    if (time === undefined || !status) return;
    const { spans } = this;
    if (status.rewind && !(status.spans && spans)) return;
    this.#linkedTime = undefined;
    if (!spans) return this.#ask(time);
    const next = spans.next(time);
    if (next !== undefined) this.seek(next);
    // A link to the start of a programme may be a little early.
    if (next !== undefined && next - time < HANDOVER_DISTANCE) return;
    const extent = spans.isEmpty ? "" : ` The recording is from ${timeText(spans.start)} to ${timeText(spans.end)}.`;
    this.#listener.notice(`This link has no recording of ${timeText(time)}.${extent}`);
  }

  /** The page has no feed, and plays HLS or MP4. */
  refuseLink() {
    if (this.#linkedTime !== undefined) this.#listener.notice("This browser or network can only watch live.");
    this.#linkedTime = undefined;
  }

  /** @param {Kept} kept A live chunk. */
  keep(kept) {
    if (!this.usesLive) return;
    this.#live.append(kept);
    this.#advance();
  }

  /** @param {Chunk} chunk */
  takeChunk(chunk) {
    const request = this.#request;
    if (request?.take(chunk)) this.#play(request.chunks, request.time);
    this.#advance();
  }

  /** @param {ReplayMessage} message */
  takeMessage(message) {
    const request = this.#request;
    if (message.replay !== request?.id || !request.isOpen) return;
    if (message.type === "run") return this.#noteRun(request, message);
    if (message.state === "skipped") return this.#listener.notice("A part of the recording is missing, and is skipped.");
    if (message.state === "refused") return this.#giveUp(capitalized(message.reason ?? ""));
    if (request.isPending) return this.#giveUp("The recording has nothing more to play from there on.");
    // The live chunks take over where the recording ends.
    request.state = "ended";
    this.#setUsesLive(true);
  }

  /**
   * Returns true if it has dealt with the change. `liveTime` is that of the live picture, if the viewer may return to it.
   * @param {boolean} isPaused
   * @param {number} [liveTime]
   */
  setPaused(isPaused, liveTime) {
    this.#pausedSince = isPaused ? now() : undefined;
    if (isPaused && !this.isActive && liveTime !== undefined) this.#hold(liveTime);
    if (!this.isActive) {
      if (!this.usesLive) this.#live = new RecentChunks();
      this.usesLive = !isPaused;
      return false;
    }
    if (!isPaused && this.#heldTime !== undefined && !this.#request?.isPending) this.seek(this.#heldTime);
    return true;
  }

  /** @param {number} speed */
  setSpeed(speed) {
    this.speed = speed;
    if (this.#playback) this.#video.playbackRate = speed;
  }

  /** @param {number} time */
  seek(time) {
    const chunks = [this.#live, this.#request?.chunks].find((each) => each?.has(time));
    const newest = this.usesLive && this.#live.end > -Infinity ? this.#live.end : this.time ?? Infinity;
    if (this.#isLive && time > newest - LIVE_DISTANCE) return this.goLive();
    if (!chunks) return time < (this.spans?.end ?? Infinity) ? this.#ask(time) : this.goLive();
    if (chunks === this.#live) this.#cancelRequest();
    this.#play(chunks, time);
  }

  goLive() {
    const { isActive, usesLive } = this;
    if (isActive) this.#listener.leaving();
    this.close();
    this.speed = 1;
    this.#pausedSince = undefined;
    if (usesLive) this.#cancelRequest();
    this.#request = undefined;
    if (!usesLive) this.#setUsesLive(true);
    if (isActive || !usesLive) this.#listener.returned(usesLive && this.#isLive);
  }

  /** @param {string} sentence */
  #giveUp(sentence) {
    if (this.#request) this.#request.state = "ended";
    this.goLive();
    this.#listener.notice(sentence);
  }

  #cancelRequest() {
    const wasOpen = this.#request?.isOpen;
    this.#request = undefined;
    if (wasOpen) this.#listener.request(false);
  }

  /** @param {boolean} usesLive */
  #setUsesLive(usesLive) {
    this.usesLive = usesLive;
    if (usesLive) this.#live = new RecentChunks();
    this.#listener.request(usesLive);
  }

  /** @param {number} time */
  #ask(time) {
    this.#request?.interrupt();
    this.#request = new ReplayRequest(time);
    this.#sendRequest();
  }

  #sendRequest() {
    const isReady = this.#isConnected && Boolean(this.#status?.spans || !this.#status?.rewind);
    if (isReady && this.#request?.state === "waiting") this.#listener.send(this.#request.send(this.#transcodesAudio));
  }

  /**
   * The gateway has ended the live feed for `run`.
   * @param {ReplayRequest} request
   * @param {Run} run
   */
  #noteRun(request, run) {
    this.usesLive = false;
    const needed = this.#codecs.transcoding(run.source);
    if (needed === "off" || needed === run.transcode) return request.begin(run);
    if (needed === "all") {
      const sentence = "This browser cannot decode the recorded video, so it can only watch live.";
      if (request.isPending) return this.#giveUp(sentence);
      request.state = "ended";
      this.#listener.notice(sentence);
    }
    this.#transcodesAudio = true;
    if (request.isPending) this.#ask(request.time);
    else this.#listener.request(false);
  }

  /** @param {number} time */
  #hold(time) {
    this.#listener.leaving();
    this.#playback?.close();
    this.#playback = undefined;
    this.#heldTime = time;
    this.#ticking ??= setInterval(() => this.#advance(), 250);
  }

  /**
   * @param {RecentChunks} chunks
   * @param {number} time
   */
  #play(chunks, time) {
    this.#hold(time);
    const isFlowing = () => chunks === this.#request?.chunks && this.#request.isOpen;
    this.#playback = new ReplayPlayback(this.#video, chunks, time, {
      isComplete: () => !(chunks === this.#live ? this.usesLive && this.#isLive : isFlowing()),
      leaving: () => this.#listener.leaving(),
      attached: () => {
        this.#video.playbackRate = this.speed;
        this.#video.preservesPitch = true;
        this.#listener.attached();
      },
      starved: () => {
        if (this.speed === 1 || !isFlowing()) return;
        this.setSpeed(1);
        this.#listener.notice("Your connection is too slow for that speed.");
      },
      ended: () => this.#continue(),
      failed: () => this.#noteFailure(),
    });
    this.#heldTime = undefined;
  }

  /** Goes on after the last of the chunks that were played. */
  #continue() {
    const request = this.#request, playback = this.#playback;
    if (!playback) return;
    const time = playback.position;
    this.#hold(time);
    if (request?.isPending) return;
    if (this.#live.start < time + HANDOVER_DISTANCE && time < this.#live.end - LIVE_DISTANCE) return this.#play(this.#live, time);
    const hasEnded = request?.state === "ended" && request.chunks === playback.chunks;
    const hasMore = (this.spans?.end ?? 0) - time > (hasEnded || this.#isLive ? HANDOVER_DISTANCE : LIVE_DISTANCE);
    if (hasMore && !(hasEnded && time - request.time < LIVE_DISTANCE)) this.#ask(time);
    else this.goLive();
  }

  #noteFailure() {
    const time = this.#playback?.position ?? 0;
    const count = Math.abs(time - this.#failures.time) < 3 * FAILURE_STEP ? this.#failures.count + 1 : 1;
    this.#failures = { count, time };
    this.#hold(time);
    if (count < FAILURE_LIMIT) return this.seek(time + FAILURE_STEP);
    this.#giveUp("This browser cannot play that part of the recording.");
  }

  #advance() {
    this.#playback?.advance();
    const position = this.isActive ? this.position : undefined;
    if (position === undefined) return;
    const report = this.#request?.report(position);
    if (report) this.#listener.send(report);
    if (this.#request?.isPending) return;
    if (this.#pausedSince === undefined) {
      const hasCaughtUp = this.#playback?.chunks === this.#live && position > this.#live.end - LIVE_DISTANCE;
      if (hasCaughtUp && this.usesLive && this.#isLive) this.goLive();
    } else if (this.usesLive ? position < this.#live.start && this.#live.firstIndex > 0 : this.#isPausedForLong) {
      this.#setUsesLive(false);
    }
  }

  get #isPausedForLong() {
    return this.#request?.state === "flowing" && now() - (this.#pausedSince ?? Infinity) > PAUSE_LIMIT;
  }
}
