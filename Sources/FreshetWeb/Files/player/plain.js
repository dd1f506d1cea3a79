// @ts-check
// Lets the video element fetch the stream by plain HTTP, where the page has no MediaSource or no WebSocket.
import { now } from "./clock.js";

/** Seconds between attempts, and without progress before another. */
const RETRY_DELAY = 2, PROGRESS_TIMEOUT = 15;

export class PlainPlayback {
  #video;
  #start;
  #usesHLS;
  #progress = { time: now(), position: 0 };
  #checking = setInterval(() => this.#check(), 500);

  /**
   * @param {HTMLVideoElement} video
   * @param {(usesHLS: boolean) => void} start Plays HLS or MP4, if there is anything to play.
   */
  constructor(video, start) {
    this.#video = video;
    this.#start = start;
    // HLS has the renditions, and passes a proxy that holds back whole responses.
    this.#usesHLS = Boolean(video.canPlayType("application/vnd.apple.mpegurl"));
  }

  get hasMoreToPlay() {
    return this.#video.readyState > 2 && !this.#video.ended && !this.#video.error;
  }

  /** Begins at the live edge. */
  restart() {
    this.#start(this.#usesHLS);
    this.#progress = { time: now(), position: this.#video.currentTime };
  }

  close() {
    clearInterval(this.#checking);
  }

  #check() {
    const { currentTime, error, ended } = this.#video;
    if (currentTime !== this.#progress.position) this.#progress = { time: now(), position: currentTime };
    if (now() - this.#progress.time > (error || ended ? RETRY_DELAY : PROGRESS_TIMEOUT)) this.restart();
  }
}
