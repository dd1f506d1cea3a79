// @ts-check
// Plays a channel's feed, or its HLS where the browser has no MediaSource, and says why there is no picture.
import { Source } from "./buffers.js";
import { ChunkOrder } from "./chunk.js";
import { Codecs } from "./codecs.js";
import { Controls } from "./controls.js";
import { Delivery } from "../peers/delivery.js";
import { Playback } from "./playback.js";
import { parseQuality, Quality } from "./quality.js";
import { sentence } from "./sentences.js";
import { AdaptiveTarget, FixedTarget, parseDelay } from "./target.js";

/** @import { Chunk } from "./chunk.js" */
/** @import { Transcoding } from "./codecs.js" */
/** @import { Run } from "./feed.js" */
/** @import { QualityMessage } from "./gateways.js" */
/** @import { Status } from "./sentences.js" */

const HLS_RETRY_MILLISECONDS = 2000;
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
class Session {
  #video;
  #controls;
  #url;
  #target;
  #delivery;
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
  #refusal = "";
  #isConnected = false;
  #isPaused = false;
  /** The element has had a frame of its source. Its `readyState` falls again at each seek. */
  #hasMedia = false;
  #hasPlayed = false;
  /** The page's time at which the gateway had media time 0. @type {number | undefined} */
  #origin;
  #reportedStallCount = 0;
  #quality = new Quality((request) => this.#delivery.requestQuality(request));
  /** What is added to the run's times, so that they continue those of the renditions before. */
  #offset = 0;
  /** The same for the next run, if that is another rendition. @type {number | undefined} */
  #nextOffset;

  /**
   * @param {Controls} controls
   * @param {(file: string, gateway?: string) => string} url Gives the URL of a file of the channel.
   * @param {number | undefined} delay
   * @param {string} quality
   * @param {boolean} isPreview
   */
  constructor(controls, url, delay, quality, isPreview) {
    this.#controls = controls;
    this.#video = controls.video;
    this.#url = url;
    this.#target = delay === undefined ? new AdaptiveTarget() : new FixedTarget(delay);
    const isViewer = !isPreview && Boolean(Source);
    this.#consents = consent();
    const feedURL = (/** @type {string | undefined} */ gateway) => gateway && !isViewer ? undefined : url("live", gateway);
    this.#delivery = new Delivery(feedURL, isViewer ? this.#consents : undefined, {
      connected: () => {
        [this.#isConnected, this.#refusal] = [true, ""];
        if (this.#quality.wanted !== "source") this.#delivery.requestQuality(this.#quality.request);
        this.#request();
      },
      disconnected: (refusal) => {
        [this.#isConnected, this.#refusal] = [false, refusal];
        this.#show();
      },
      status: (status) => this.#noteStatus(status),
      run: (run) => this.#begin(run),
      chunk: (chunk) => this.#take(chunk),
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
    video.addEventListener("pause", () => video.error || video.ended || this.#setPaused(video.paused), options);
    video.addEventListener("play", () => this.#setPaused(false), options);
    video.addEventListener("loadeddata", () => this.#hasMedia = this.#hasPlayed = true, options);
    video.addEventListener("emptied", () => this.#hasMedia = false, options);
    for (const name of ["loadeddata", "emptied", "waiting"]) video.addEventListener(name, () => this.#show(), options);
    for (const name of Source ? [] : ["error", "ended"]) {
      video.addEventListener(name, () => setTimeout(() => this.#playHLS(), HLS_RETRY_MILLISECONDS), options);
    }
    this.#show();
  }

  close() {
    this.#closing.abort();
    this.#delivery.close();
    this.#playback?.close();
    this.#video.removeAttribute("src");
    this.#video.load();
  }

  /** Asks for chunks: those that follow the last one, if there was one. */
  #request() {
    if (!Source) return;
    this.#quality.restart();
    const last = this.#isPlayable ? this.#run?.order : undefined;
    const request = { type: "play", transcode: this.#transcoding, run: last?.run, from: last?.next };
    this.#delivery.request(this.#isPaused ? { type: "stop" } : request);
  }

  /** @param {boolean} isPaused */
  #setPaused(isPaused) {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    // It goes on at the live edge.
    if (this.#run) this.#run.order = new ChunkOrder(this.#run.run);
    if (Source) this.#request();
    else if (!isPaused) this.#playHLS();
    this.#show();
  }

  /** @param {Status} status */
  #noteStatus(status) {
    const hasBegun = status.state === "live" && this.#status?.state !== "live";
    this.#status = status;
    this.#quality.noteStatus(status);
    // The stall at a source's end is not the page's.
    if (status.state !== "live") this.#reportedStallCount = this.#target.stallCount;
    if (hasBegun && !Source) this.#playHLS();
    this.#show();
  }

  #playHLS() {
    if (this.#closing.signal.aborted || this.#status?.state !== "live" || this.#isPaused) return;
    this.#video.src = this.#url(this.#quality.offers.length > 0 ? "master.m3u8" : "index.m3u8");
    this.#play();
  }

  /** @param {QualityMessage} message */
  #noteQuality(message) {
    if (message.type === "padding") return this.#quality.notePadding(performance.now() / 1000);
    this.#quality.current = message.rendition;
    this.#nextOffset = this.#offset + message.shift / 1e6;
  }

  #stop() {
    this.#playback?.close();
    [this.#playback, this.#offset] = [undefined, 0];
  }

  /** @param {Run} run */
  #begin(run) {
    if (this.#nextOffset === undefined || !this.#playback) this.#stop();
    else this.#offset = this.#nextOffset;
    this.#nextOffset = undefined;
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
    if (chunk.isInitialization || this.#isPaused || !run?.initialization) return;
    if (!(this.#playback || this.#isPlayable) || !run.order.accepts(chunk)) return;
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
    this.#target.wantedReserve = Math.max(this.#delivery.reserve, this.#quality.reserve);
    if (time !== undefined && this.#target instanceof FixedTarget) this.#target.noteGatewayTime(chunk.mediaTime, time);
    this.#playback?.append(chunk);
    const { gatewayTime, bytes } = chunk;
    this.#quality.noteChunk({ gatewayTime, size: bytes.length, hasParent: this.#delivery.hasParent }, performance.now() / 1000);
  }

  #report() {
    const video = this.#video;
    const isPlaying = this.#status?.state === "live" && this.#playback && !video.paused && video.readyState > 2;
    if (!isPlaying || this.#origin === undefined) return { stalls: 0 };
    const stalls = this.#target.stallCount - this.#reportedStallCount;
    this.#reportedStallCount += stalls;
    return { stalls, delay: performance.now() / 1000 - this.#origin - video.currentTime };
  }

  /** Plays with sound if the browser allows that, and else without. */
  #play() {
    this.#video.play().catch((error) => {
      if (error.name !== "NotAllowedError" || this.#closing.signal.aborted) return;
      if (this.#video.muted) return this.#setPaused(true);
      this.#video.muted = true;
      this.#play();
    });
  }

  #show() {
    const tracks = this.#run?.tracks;
    this.#controls.show({
      title: this.#status?.title,
      hasAudio: tracks?.some(({ kind }) => kind === "audio") ?? !Source,
      hasVideo: tracks?.some(({ kind }) => kind === "video") ?? true,
      isPaused: this.#isPaused,
      isSharing: this.#delivery.offersSharing ? this.#consents : undefined,
      quality: Source && this.#quality,
      sentence: sentence({
        status: this.#status,
        refusal: this.#refusal,
        isConnected: this.#isConnected,
        undecodable: this.#codecs.undecodable(this.#run?.source ?? []),
        isHopeless: this.#isHopeless,
        isPlayingOn: !this.#isPaused && Boolean(this.#playback?.hasMoreToPlay),
        hasMedia: this.#isPaused || this.#hasMedia,
        hasPlayed: this.#hasPlayed,
      }),
    });
  }
}

export class Player {
  #controls;
  #isPreview;
  /** @type {string | undefined} */
  #folder;
  /** @type {Session | undefined} */
  #session;

  /**
   * A player in `element`. It takes `token`, `delay` and `quality` from the page's own query.
   * @param {HTMLElement} element
   * @param {{ isPreview?: boolean, onTitle?: (title: string) => void }} options A preview is muted, and has no peers.
   */
  constructor(element, { isPreview = false, onTitle } = {}) {
    this.#controls = new Controls(element, onTitle);
    this.#controls.video.muted = this.#isPreview = isPreview;
  }

  /**
   * Plays the channel whose files are in `folder`, a URL that ends with a slash; without one, stops.
   * @param {string} [folder]
   */
  open(folder) {
    if (folder === this.#folder) return;
    this.#session?.close();
    [this.#folder, this.#session] = [folder, undefined];
    this.#controls.show({});
    if (folder === undefined) return;
    const query = new URLSearchParams(location.search.replaceAll("+", "%2B"));
    const token = query.get("token");
    const name = folder.split("/").at(-2), search = token ? `?token=${encodeURIComponent(token)}` : "";
    const url = (/** @type {string} */ file, gateway = "") =>
      new URL((gateway ? `${gateway}${name}/` : folder) + file + search, location.href).href;
    try {
      const delay = parseDelay(query.get("delay")), quality = parseQuality(query.get("quality"));
      this.#session = new Session(this.#controls, url, delay, quality, this.#isPreview);
    } catch (error) {
      this.#controls.show({ sentence: /** @type {Error} */ (error).message });
    }
  }
}
