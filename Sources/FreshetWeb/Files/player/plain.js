// @ts-check
// Lets the video element fetch the stream by plain HTTP, where the page has no MediaSource or no WebSocket.
import { now } from "./clock.js";

/** Seconds between attempts, and without progress before another. */
const RETRY_DELAY = 2, PROGRESS_TIMEOUT = 15;

export class PlainPlayback {
  #video;
  #start;
  #progress = { time: now(), position: 0 };
  #checking = setInterval(() => this.#check(), 500);

  /**
   * @param {HTMLVideoElement} video
   * @param {() => void} start Plays HLS or MP4, if there is anything to play.
   */
  constructor(video, start) {
    this.#video = video;
    this.#start = start;
  }

  get hasMoreToPlay() {
    return this.#video.readyState > 2 && !this.#video.ended && !this.#video.error;
  }

  /** Begins at the live edge. */
  restart() {
    this.#start();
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
