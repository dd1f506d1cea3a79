// @ts-check
// The WebSocket to the gateway. It reconnects for as long as it is not closed.
import { isPadding, parseChunk } from "./chunk.js";
import { ClockOffset } from "./clock.js";

/** @import { Chunk } from "./chunk.js" */
/** @import { Track, Transcoding } from "./codecs.js" */
/** @typedef {{ run: number, transcode: Transcoding, source: Track[], tracks: Track[] }} Run */

/**
 * @typedef {object} FeedListener
 * @property {(refusal: string) => void} disconnected With the gateway's sentence, if it has refused the connection.
 * @property {(message: any) => void} message Any JSON object but the answers to clock requests.
 * @property {(chunk: Chunk) => void} chunk
 */

const PROBE_MILLISECONDS = 2000;
/** So many clock requests in a row without any message mean that the connection is dead. */
const SILENT_PROBE_LIMIT = 4;
const FIRST_RETRY_MILLISECONDS = 250, LONGEST_RETRY_MILLISECONDS = 4000;

export class Feed {
  clock = new ClockOffset();
  #url;
  #listener;
  /** @type {WebSocket | undefined} */
  #socket;
  #isClosed = false;
  #silentCount = 0;
  #retryMilliseconds = FIRST_RETRY_MILLISECONDS;
  #probing = setInterval(() => this.#probe(), PROBE_MILLISECONDS);

  /**
   * @param {string} url An http or https URL.
   * @param {FeedListener} listener
   */
  constructor(url, listener) {
    this.#url = url;
    this.#listener = listener;
    this.#connect();
  }

  /** False when the gateway has sent nothing from one clock request to the next. */
  get isResponsive() {
    return this.#silentCount < 2;
  }

  /**
   * Sends `request` if it is connected.
   * @param {object} request
   */
  send(request) {
    if (this.#socket?.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(request));
  }

  close() {
    this.#isClosed = true;
    clearInterval(this.#probing);
    this.#drop();
  }

  #connect() {
    if (this.#isClosed) return;
    try {
      this.#socket = new WebSocket(this.#url.replace(/^http/, "ws"));
    } catch {
      // The browser forbids it, as it does plain HTTP from a secure page.
      return;
    }
    const socket = this.#socket;
    let wasOpen = false;
    this.#silentCount = 0;
    socket.binaryType = "arraybuffer";
    socket.onopen = () => {
      wasOpen = true;
      this.clock = new ClockOffset();
      this.#probe();
    };
    socket.onmessage = ({ data }) => this.#receive(data);
    socket.onclose = () => this.#reconnect(wasOpen);
  }

  #drop() {
    if (!this.#socket) return;
    this.#socket.onopen = this.#socket.onmessage = this.#socket.onclose = null;
    this.#socket.close();
    this.#socket = undefined;
  }

  /** @param {boolean} wasOpen */
  async #reconnect(wasOpen) {
    this.#drop();
    const refusal = wasOpen ? "" : await this.#refusal();
    if (this.#isClosed) return;
    this.#listener.disconnected(refusal);
    // At random, so that a whole audience does not return at once.
    setTimeout(() => this.#connect(), this.#retryMilliseconds * (0.5 + Math.random()));
    this.#retryMilliseconds = Math.min(this.#retryMilliseconds * 1.5, LONGEST_RETRY_MILLISECONDS);
  }

  /** A page cannot see the response to a WebSocket's request. Without the upgrade, 426 means that all else is well. */
  async #refusal() {
    try {
      const response = await fetch(this.#url, { cache: "no-store", signal: AbortSignal.timeout(5000) });
      if (response.status === 426) return "the WebSocket does not reach the server; a proxy may be in its way";
      const isSentence = response.headers.get("content-type")?.startsWith("text/plain");
      return isSentence ? (await response.text()).trim().slice(0, 300) : "";
    } catch {
      return "";
    }
  }

  #probe() {
    if (this.#socket && ++this.#silentCount > SILENT_PROBE_LIMIT) return void this.#reconnect(true);
    this.send({ type: "time", id: Math.round(performance.now() * 1000) });
  }

  /** @param {string | ArrayBuffer} data */
  #receive(data) {
    this.#silentCount = 0;
    if (typeof data !== "string") {
      this.#retryMilliseconds = FIRST_RETRY_MILLISECONDS;
      if (isPadding(data)) return this.#listener.message({ type: "padding" });
      const chunk = parseChunk(data);
      return chunk && this.#listener.chunk(chunk);
    }
    const message = JSON.parse(data);
    if (message.type === "time") this.clock.add(message.id / 1e6, message.microseconds / 1e6, performance.now() / 1000);
    else this.#listener.message(message);
  }
}
