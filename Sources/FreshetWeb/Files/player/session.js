// @ts-check
// Plays a channel from its feed or by plain HTTP, and says why there is no picture.
import { Delivery } from "../peers/delivery.js";
import { Source } from "./buffers.js";
import { ChunkOrder } from "./chunk.js";
import { now } from "./clock.js";
import { Codecs } from "./codecs.js";
import { PlainPlayback } from "./plain.js";
import { Playback } from "./playback.js";
import { Quality } from "./quality.js";
import { Rewind } from "./rewind.js";
import { sentence } from "./sentences.js";
import { StallMeter } from "./stalls.js";
import { AdaptiveTarget, FixedTarget } from "./target.js";

/** @import { Chunk } from "./chunk.js" */
/** @import { Transcoding } from "./codecs.js" */
/** @import { Controls } from "./controls.js" */
/** @import { Disconnection, Run } from "./feed.js" */
/** @import { QualityMessage } from "./gateways.js" */
/** @import { Status } from "./sentences.js" */

/** A chunk that has taken so many seconds from the gateway shows a slow path. */
const LATE_SECONDS = 1;
/** Where the browser remembers that the viewer does not share. */
const DECLINED_KEY = "freshet-declines-sharing";

/**
 * Whether the viewer shares; with `consents`, from now on. A page in a frame may have no storage.
 * @param {boolean} [consents]
 */
function consent(consents) {
  try {
    if (consents !== undefined) localStorage.setItem(DECLINED_KEY, `${!consents}`);
    return localStorage.getItem(DECLINED_KEY) !== "true";
  } catch {
    return consents ?? true;
  }
}

/** One channel in a video element, until it is closed. */
export class Session {
  #video;
  #controls;
  #url;
  #target;
  #delivery;
  #rewind;
  #consents;
  #codecs = new Codecs((type) => Source?.isTypeSupported(type) ?? false);
  #closing = new AbortController();
  /** @type {Transcoding} */
  #transcoding = "off";
  /** @type {Status | undefined} */
  #status;
  /** @type {Run & { order: ChunkOrder, initialization?: Chunk } | undefined} */
  #run;
  /** @type {Playback | undefined} */
  #playback;
  /** @type {PlainPlayback | undefined} */
  #plain;
  #refusal = "";
  #needsLogin = false;
  /** The browser has refused to play even without sound, until the viewer asks for it. */
  #isBlocked = false;
  #isConnected = false;
  #isPaused = false;
  /** The browser has paused the silent video of a hidden tab. The page goes on forwarding. */
  #isSuspended = false;
  #lastChunk = { time: 0, isLate: false };
  #stalls = new StallMeter();
  #measuring = setInterval(() => this.#measure(), 500);
  /** The element has had a frame of its source. Its `readyState` falls again at each seek. */
  #hasMedia = false;
  #hasPlayed = false;
  /** The page's time at which the gateway had media time 0. @type {number | undefined} */
  #origin;
  #reportedStallCount = 0;
  #quality = new Quality((request) => this.#delivery.requestQuality(request), Math.random);
  /** What is added to the run's times, so that they continue those of the renditions before. */
  #offset = 0;
  /** The same for the next run, if that continues this one. @type {number | undefined} */
  #nextOffset;

  /**
   * @param {Controls} controls
   * @param {(file: string, gateway?: string) => string} url Gives the URL of a file of the channel.
   * @param {{ delay?: number, quality: string, time?: number, isPreview: boolean }} options It begins at `time`, or live.
   */
  constructor(controls, url, { delay, quality, time, isPreview }) {
    this.#controls = controls;
    this.#video = controls.video;
    this.#url = url;
    this.#target = delay === undefined ? new AdaptiveTarget() : new FixedTarget(delay);
    const isViewer = !isPreview && Boolean(Source);
    this.#consents = consent();
    this.#rewind = this.#makeRewind(time);
    const feedURL = (/** @type {string | undefined} */ gateway) => gateway && !isViewer ? undefined : url("live", gateway);
    this.#delivery = new Delivery(feedURL, isViewer ? this.#consents : undefined, {
      connected: () => {
        [this.#isConnected, this.#refusal, this.#needsLogin] = [true, "", false];
        this.#rewind.noteDisconnected();
        this.#usePlain(!Source);
        if (this.#quality.wanted !== "source") this.#delivery.requestQuality(this.#quality.request);
        this.#request();
      },
      disconnected: (disconnection) => this.#noteDisconnection(disconnection),
      status: (status) => {
        if (isViewer) this.#rewind.noteStatus(status);
        this.#noteStatus(status);
      },
      run: (run) => this.#begin(run),
      chunk: (chunk) => {
        this.#take(chunk);
        this.#keep(chunk);
      },
      replay: (message) => this.#rewind.takeMessage(message),
      replayChunk: (chunk) => this.#rewind.takeChunk(chunk),
      quality: (message) => this.#noteQuality(message),
      report: () => this.#report(),
    });
    this.#quality.choose(quality);
    controls.onQuality = (choice) => {
      this.#quality.choose(choice);
      this.#show();
    };
    controls.onShare = () => {
      this.#delivery.setConsent(this.#consents = consent(!this.#consents));
      this.#show();
    };
    const video = this.#video, options = { signal: this.#closing.signal };
    video.addEventListener("pause", () => video.error || video.ended || this.#notePause(), options);
    document.addEventListener("visibilitychange", () => document.hidden || this.#endSuspension(), options);
    video.addEventListener("play", () => this.#isSuspended ? this.#endSuspension() : this.#setPaused(false), options);
    video.addEventListener("loadeddata", () => this.#hasMedia = this.#hasPlayed = true, options);
    video.addEventListener("emptied", () => this.#hasMedia = false, options);
    for (const name of ["loadeddata", "emptied", "waiting", "ended"]) video.addEventListener(name, () => this.#show(), options);
    this.#show();
  }

  close() {
    this.#closing.abort();
    clearInterval(this.#measuring);
    this.#plain?.close();
    this.#delivery.close();
    this.#playback?.close();
    this.#rewind.close();
    this.#emptyVideo();
  }

  #emptyVideo() {
    this.#video.removeAttribute("src");
    this.#video.load();
  }

  /** @param {number} [time] */
  #makeRewind(time) {
    const controls = this.#controls;
    const rewind = new Rewind(this.#video, this.#codecs, time, {
      time: () => this.#delivery.unixTime,
      send: (message) => this.#delivery.requestReplay(message),
      request: (isFresh) => {
        if (isFresh) this.#restartOrder();
        this.#request();
      },
      leaving: () => {
        controls.keepPicture();
        this.#stop();
      },
      attached: () => this.#isPaused || this.#isSuspended || this.#play(),
      returned: (hasLiveChunks) => {
        this.#emptyVideo();
        this.#isPaused = this.#isBlocked = false;
        this.#takeStalls();
        if (hasLiveChunks) this.#takeBacklog();
        this.#show();
      },
      notice: (text) => controls.seekBar.say(text),
    });
    /** @type {(action: (value: number) => void) => (value?: number) => void} */
    const showing = (action) => (value = 0) => {
      action(value);
      this.#show();
    };
    controls.seekBar.onSeek = showing((chosen) => rewind.seek(chosen));
    controls.seekBar.onLive = showing(() => rewind.goLive());
    controls.seekBar.onSpeed = showing((speed) => rewind.setSpeed(speed));
    return rewind;
  }

  /** Asks for chunks: those that follow the last one, if there was one. */
  #request() {
    if (!Source) return;
    this.#quality.restart();
    const last = this.#isPlayable ? this.#run?.order : undefined;
    const request = { type: "play", transcode: this.#transcoding, run: last?.run, from: last?.next };
    this.#delivery.request(this.#rewind.usesLive ? request : { type: "stop" });
    this.#rewind.noteRequest();
  }

  /** @param {Disconnection} disconnection */
  #noteDisconnection({ refusal = "", needsLogin = false, status }) {
    this.#isConnected = Boolean(status);
    this.#rewind.noteDisconnected();
    this.#refusal = refusal;
    this.#needsLogin = needsLogin;
    if (!status) return this.#show();
    this.#usePlain(true);
    this.#noteStatus(status);
  }

  /** @param {boolean} isWanted */
  #usePlain(isWanted) {
    if (isWanted === Boolean(this.#plain)) return;
    this.#plain?.close();
    this.#plain = isWanted ? new PlainPlayback(this.#video, () => this.#playPlain()) : undefined;
    if (!isWanted) return;
    this.#rewind.refuseLink();
    this.#controls.captions.restart(false);
  }

  get #hasAudio() {
    return (this.#rewind.tracks ?? this.#run?.tracks)?.some(({ kind }) => kind === "audio") ?? true;
  }

  #notePause() {
    const { paused, muted } = this.#video;
    if (!paused || !document.hidden || (this.#hasAudio && !muted)) return this.#setPaused(paused);
    this.#isSuspended = true;
    if (this.#rewind.isActive) this.#rewind.setPaused(true);
    else this.#stop();
  }

  #endSuspension() {
    if (!this.#isSuspended) return;
    this.#isSuspended = false;
    this.#plain?.restart();
    if (!this.#rewind.isActive) return this.#takeBacklog();
    this.#rewind.setPaused(this.#isPaused);
    if (!this.#isPaused) this.#play();
  }

  /** Playback goes on at the next keyframe that comes. */
  #restartOrder() {
    if (this.#run) this.#run.order = new ChunkOrder(this.#run.run);
  }

  #takeBacklog() {
    this.#restartOrder();
    for (const chunk of this.#delivery.backlog.since()) this.#take(chunk);
  }

  /** @param {boolean} isPaused */
  #setPaused(isPaused) {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    this.#isBlocked &&= isPaused;
    if (this.#rewind.setPaused(isPaused, this.#isBlocked ? undefined : this.#pictureTime)) return this.#show();
    // It goes on at the live edge.
    this.#restartOrder();
    this.#request();
    this.#plain?.restart();
    this.#show();
  }

  /** When the gateway had the live picture, in Unix seconds; undefined for a channel without `rewind`. */
  get #pictureTime() {
    const { time } = this.#rewind;
    if (time === undefined || this.#origin === undefined || !this.#playback || this.#video.played.length === 0) return undefined;
    return time - now() + this.#origin + this.#video.currentTime;
  }

  /** @param {Status} status */
  #noteStatus(status) {
    const hasBegun = status.state === "live" && this.#status?.state !== "live";
    this.#status = status;
    this.#quality.noteStatus(status);
    // The stall at a source's end is not the page's.
    if (status.state !== "live" || hasBegun) this.#takeStalls();
    if (hasBegun) this.#plain?.restart();
    this.#show();
  }

  #playPlain() {
    if (this.#status?.state !== "live" || this.#isPaused || this.#isSuspended) return;
    const playlist = this.#quality.offers.length > 0 ? "master.m3u8" : "index.m3u8";
    // HLS has the renditions, and passes a proxy that holds back whole responses.
    const usesHLS = this.#video.canPlayType("application/vnd.apple.mpegurl") !== "";
    this.#video.src = this.#url(usesHLS ? playlist : "stream.mp4");
    this.#play();
  }

  /** @param {QualityMessage} message */
  #noteQuality(message) {
    if (message.type === "padding") return this.#quality.notePadding(now());
    this.#quality.current = message.rendition;
    this.#nextOffset = this.#offset + message.shift / 1e6;
  }

  #stop() {
    this.#playback?.close();
    [this.#playback, this.#offset] = [undefined, 0];
  }

  /** @param {Run} run */
  #begin(run) {
    if (this.#run && run.continues === this.#run.run) this.#nextOffset ??= this.#offset;
    if (this.#nextOffset === undefined || !this.#playback) this.#stop();
    else this.#offset = this.#nextOffset;
    this.#nextOffset = undefined;
    // The new run may have sound.
    this.#isSuspended &&= this.#video.muted;
    this.#quality.restart();
    this.#run = { ...run, order: new ChunkOrder(run.run) };
    this.#chooseTranscoding();
    this.#show();
  }

  /** Asks for other chunks if this browser cannot decode those of the run, or does not need them transcoded. */
  #chooseTranscoding() {
    const wanted = this.#codecs.transcoding(this.#run?.source ?? []);
    if (wanted === this.#transcoding) return;
    this.#transcoding = wanted;
    this.#request();
  }

  /** The run is of the kind that was asked for, and this browser still cannot decode it. */
  get #isHopeless() {
    return this.#run?.transcode === this.#transcoding && this.#codecs.undecodable(this.#run.tracks, true).length > 0;
  }

  get #isPlayable() {
    return this.#run?.transcode === this.#transcoding && !this.#isHopeless;
  }

  /** @param {Chunk} received */
  #take(received) {
    const run = this.#run, chunk = { ...received, mediaTime: received.mediaTime + this.#offset };
    if (run && chunk.isInitialization) {
      run.initialization = chunk;
      if (!this.#isPlayable || !this.#playback?.change(run.tracks, chunk, this.#offset)) this.#stop();
    }
    if (chunk.isInitialization || !run?.initialization) return;
    if (this.#isPaused || this.#rewind.isActive) return void (this.#rewind.usesLive && run.order.accepts(chunk));
    if (!(this.#playback || this.#isPlayable) || !run.order.accepts(chunk) || this.#isSuspended) return;
    if (!this.#playback) {
      this.#playback = new Playback(this.#video, run.tracks, run.initialization, this.#target, (failure) => {
        this.#stop();
        this.#run?.order.awaitKeyframe();
        this.#codecs.noteFailure(this.#run?.source ?? [], failure);
        this.#chooseTranscoding();
      });
      this.#play();
    }
    const time = this.#delivery.toLocal(chunk.gatewayTime);
    this.#origin = time === undefined ? undefined : time - chunk.mediaTime;
    this.#target.firstReserve = Math.max(this.#delivery.reserve, this.#quality.reserve);
    this.#target.wantedReserve = Math.max(this.#target.firstReserve, this.#delivery.uplinkReserve);
    // Large keyframes can use all of the reserve on a full uplink.
    this.#target.keptReserve = 2 * this.#delivery.uplinkReserve;
    if (time !== undefined && this.#target instanceof FixedTarget) this.#target.noteGatewayTime(chunk.mediaTime, time);
    this.#playback?.append(chunk);
    this.#lastChunk = { time: now(), isLate: this.#delivery.age(chunk) > LATE_SECONDS };
    const { hasLinks, isUnreachable, uplink } = this.#delivery;
    const arrival = { gatewayTime: chunk.gatewayTime, size: chunk.bytes.length, isUplinkFull: uplink === "full" };
    this.#quality.noteChunk({ ...arrival, hasLinks, isUnreachable }, now());
  }

  /** @param {Chunk} chunk */
  #keep(chunk) {
    const run = this.#run, { time } = this.#rewind;
    if (time === undefined || chunk.isInitialization || !run?.initialization || !this.#isPlayable) return;
    this.#rewind.keep({ chunk, run, time: time - this.#delivery.age(chunk) });
  }

  #measure() {
    const video = this.#video;
    this.#rewind.openLink();
    const isUplinkFull = this.#delivery.uplink === "full";
    // Video without sound may rest for long, as a shared screen does.
    const expectsFrames = this.#hasAudio || isUplinkFull || this.#lastChunk.isLate || !this.#delivery.isResponsive;
    const awaitsTarget = video.playbackRate === 0 && now() - this.#lastChunk.time < LATE_SECONDS;
    // A tab that is shown again keeps its last picture, paused, until it gets chunks.
    const isWaiting = isUplinkFull && !this.#isPaused && !this.#isSuspended;
    const isWatching = this.#hasMedia && !video.paused ? !awaitsTarget : isWaiting;
    const wasFrozen = this.#stalls.isFrozen;
    const isLive = this.#status?.state === "live" && !this.#rewind.isActive;
    this.#stalls.note(now(), video.currentTime, isLive && isWatching && expectsFrames);
    if (wasFrozen || this.#stalls.isFrozen || this.#status?.rewind) this.#show();
  }

  /** The stalls since the last call, and their seconds. */
  #takeStalls() {
    const stalls = this.#target.stallCount - this.#reportedStallCount;
    this.#reportedStallCount += stalls;
    return { stalls, stalled: this.#stalls.take() };
  }

  #report() {
    const video = this.#video;
    if (this.#status?.state !== "live") return { stalls: 0 };
    const isPlaying = this.#playback && !video.paused && video.readyState > 2 && !this.#stalls.isFrozen;
    // A stall is counted once it is over, because it may be the source's end.
    if (!isPlaying || this.#origin === undefined) return { stalls: 0, stalled: this.#stalls.take() };
    return { ...this.#takeStalls(), delay: now() - this.#origin - video.currentTime };
  }

  /** Plays with sound if the browser allows that, and else without. */
  #play() {
    this.#video.play().catch((error) => {
      if (error.name !== "NotAllowedError" || this.#closing.signal.aborted) return;
      this.#isBlocked = this.#video.muted;
      if (this.#isBlocked) return this.#setPaused(true);
      this.#video.muted = true;
      this.#play();
    });
  }

  #show() {
    const { spans, position, time, speed, isActive: isRewound } = this.#rewind;
    const isLive = this.#status?.state === "live";
    const tracks = this.#rewind.tracks ?? this.#run?.tracks;
    this.#controls.show({
      title: this.#status?.title,
      hasAudio: this.#hasAudio,
      isWaiting: this.#status?.state === "waiting" || this.#status?.state === "away",
      hasVideo: tracks?.some(({ kind }) => kind === "video") ?? true,
      isPaused: this.#isPaused,
      isBlocked: this.#isBlocked,
      needsLogin: this.#needsLogin,
      isSharing: this.#delivery.offersSharing ? this.#consents : undefined,
      quality: this.#plain || isRewound ? undefined : this.#quality,
      past: spans && { spans, position, now: time, speed, isLive, isOnBackup: this.#status?.backup ?? false },
      sentence: sentence({
        status: this.#status,
        refusal: this.#refusal,
        needsLogin: this.#needsLogin,
        isConnected: this.#isConnected,
        undecodable: this.#codecs.undecodable(this.#run?.source ?? []),
        isHopeless: this.#isHopeless,
        isPlayingOn: !this.#isPaused && (this.#plain ?? this.#playback ?? this.#rewind).hasMoreToPlay,
        isRewound,
        hasMedia: this.#isPaused || this.#hasMedia,
        hasPlayed: this.#hasPlayed,
        isFrozen: this.#stalls.isFrozen,
        hasDeclined: this.#delivery.offersSharing && !this.#consents,
        isUplinkFull: this.#delivery.uplink === "full",
      }),
    });
  }
}
