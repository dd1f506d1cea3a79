// @ts-check
// The WebSocket to the gateway. It reconnects for as long as it is not closed.
import { Acknowledgements } from "./acknowledgements.js";
import { isPadding, parseChunk } from "./chunk.js";
import { ClockOffset } from "./clock.js";

/** @import { Chunk } from "./chunk.js" */
/** @import { Track, Transcoding } from "./codecs.js" */
/** @import { Status } from "./sentences.js" */
/** @typedef {{ run: number, continues?: number, transcode: Transcoding, source: Track[], tracks: Track[] }} Run */

/**
 * @typedef {object} Disconnection
 * @property {string} [refusal] The gateway's sentence, if it has refused the connection.
 * @property {boolean} [needsLogin] A proxy in front of the gateway wants the viewer to log in.
 * @property {Status} [status] The gateway's status, if plain HTTP reaches it and WebSockets do not.
 */

/**
 * @typedef {object} FeedListener
 * @property {(disconnection: Disconnection) => void} disconnected
 * @property {(message: any) => void} message Any JSON object but the answers to clock requests.
 * @property {(chunk: Chunk) => void} chunk
 */

const PROBE_MILLISECONDS = 2000;
/** So many clock requests in a row without any message mean that the connection is dead. */
const SILENT_PROBE_LIMIT = 4;
const FIRST_RETRY_MILLISECONDS = 250, LONGEST_RETRY_MILLISECONDS = 4000;
/** WebSockets count as blocked after so many have failed while plain HTTP worked, and none has ever opened. */
const BLOCKED_LIMIT = 2;

/**
 * True for a proxy's refusal, redirection or login page. The gateway's own refusals are sentences that ask for a token.
 * @param {Response} response
 */
export function isLoginRequest({ ok, type, status, headers }) {
  const content = headers.get("content-type") ?? "";
  if (type === "opaqueredirect" || (ok && content.startsWith("text/html"))) return true;
  const isOwn = content.startsWith("text/plain") && headers.get("www-authenticate") === "Bearer";
  return [401, 403].includes(status) && !isOwn;
}

export class Feed {
  clock = new ClockOffset();
  acknowledgements = new Acknowledgements((request) => this.send(request));
  /** A WebSocket has opened at some time. */
  hasOpened = false;
  #url;
  #listener;
  /** @type {WebSocket | undefined} */
  #socket;
  #isClosed = false;
  #silentCount = 0;
  #blockedCount = 0;
  /** Proves to the gateway that this page may read the stream, where its origin does not. */
  #ticket = "";
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #retry;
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

  /** Another page has reached the gateway, so waiting any longer is in vain. */
  retryNow() {
    if (this.#retry !== undefined) this.#connect();
    else this.#retryMilliseconds = FIRST_RETRY_MILLISECONDS;
  }

  close() {
    this.#isClosed = true;
    clearInterval(this.#probing);
    this.#drop();
  }

  /** @param {string} parameter */
  #urlWith(parameter) {
    return `${this.#url}${this.#url.includes("?") ? "&" : "?"}${parameter}`;
  }

  /** @param {boolean} isSecondTry It follows a failure at once, with a new ticket. */
  #connect(isSecondTry = false) {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    if (this.#isClosed) return;
    try {
      this.#socket = new WebSocket((this.#ticket ? this.#urlWith(`ticket=${this.#ticket}`) : this.#url).replace(/^http/, "ws"));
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
      this.hasOpened = true;
      this.clock = new ClockOffset();
      this.#probe();
    };
    socket.onmessage = ({ data }) => this.#receive(data);
    socket.onclose = () => this.#reconnect(wasOpen, isSecondTry);
  }

  #drop() {
    if (!this.#socket) return;
    this.#socket.onopen = this.#socket.onmessage = this.#socket.onclose = null;
    this.#socket.close();
    this.#socket = undefined;
    this.acknowledgements.reset();
  }

  /**
   * @param {boolean} wasOpen
   * @param {boolean} [wasSecondTry]
   */
  async #reconnect(wasOpen, wasSecondTry) {
    this.#drop();
    const ticket = this.#ticket;
    const disconnection = wasOpen ? {} : await this.#diagnose();
    if (this.#isClosed) return;
    if (this.#ticket !== ticket && !wasSecondTry && !disconnection.status) return this.#connect(true);
    this.#listener.disconnected(disconnection);
    // At random, so that a whole audience does not return at once.
    this.#retry = setTimeout(() => this.#connect(), this.#retryMilliseconds * (0.5 + Math.random()));
    this.#retryMilliseconds = Math.min(this.#retryMilliseconds * 1.5, LONGEST_RETRY_MILLISECONDS);
  }

  /**
   * A page cannot see the response to a WebSocket's request, so it asks again without the upgrade.
   * @returns {Promise<Disconnection>}
   */
  async #diagnose() {
    try {
      const signal = AbortSignal.timeout(5000);
      const response = await fetch(this.#urlWith("status=1"), { cache: "no-store", redirect: "manual", signal });
      if (isLoginRequest(response)) return { needsLogin: true };
      if (!response.ok) {
        const isSentence = response.headers.get("content-type")?.startsWith("text/plain");
        return isSentence ? { refusal: (await response.text()).trim().slice(0, 300) } : {};
      }
      const { ticket = "", ...status } = await response.json();
      this.#ticket = ticket;
      return !this.hasOpened && ++this.#blockedCount >= BLOCKED_LIMIT ? { status } : {};
    } catch {
      return {};
    }
  }

  #probe() {
    if (this.#socket && ++this.#silentCount > SILENT_PROBE_LIMIT) return void this.#reconnect(this.hasOpened);
    this.send({ type: "time", id: Math.round(performance.now() * 1000) });
  }

  /** @param {string | ArrayBuffer} data */
  #receive(data) {
    this.#silentCount = 0;
    if (typeof data !== "string") {
      this.#retryMilliseconds = FIRST_RETRY_MILLISECONDS;
      const chunk = parseChunk(data);
      if (!chunk?.isInitialization) this.acknowledgements.note(data.byteLength, chunk);
      if (isPadding(data)) return this.#listener.message({ type: "padding" });
      return chunk && this.#listener.chunk(chunk);
    }
    const message = JSON.parse(data);
    if (message.type !== "time") return this.#listener.message(message);
    this.clock.add(message.id / 1e6, message.microseconds / 1e6, performance.now() / 1000);
    if (message.unixMicroseconds) this.clock.unixOffset = (message.unixMicroseconds - message.microseconds) / 1e6;
  }
}
