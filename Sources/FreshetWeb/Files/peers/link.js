// @ts-check
// A WebRTC connection with one reliable, ordered data channel, from a parent to a child. The child makes the offer.

/** @import { LinkFailure } from "./transfer.js" */
/** @typedef {{ description?: string, candidate?: string }} Signal */

/**
 * @typedef {object} LinkListener
 * @property {(signal: Signal) => void} signal For the other end.
 * @property {() => void} opened
 * @property {(data: unknown) => void} data
 * @property {(message: Record<string, unknown>) => void} message
 * @property {(failure: LinkFailure) => void} failed
 */

/**
 * The members of a text message; none if it is malformed.
 * @param {string} text
 */
function parse(text) {
  try {
    return Object(JSON.parse(text));
  } catch {
    return {};
  }
}

export class Link {
  #connection;
  #listener;
  #isChild;
  #isClosed = false;
  hasOpened = false;
  channel;

  /**
   * @param {string} stun The URL of the STUN server.
   * @param {boolean} isChild
   * @param {LinkListener} listener
   */
  constructor(stun, isChild, listener) {
    this.#listener = listener;
    this.#isChild = isChild;
    const connection = this.#connection = new RTCPeerConnection({ iceServers: [{ urls: stun }] });
    this.channel = connection.createDataChannel("chunks", { negotiated: true, id: 0 });
    this.channel.binaryType = "arraybuffer";
    this.channel.onopen = () => {
      this.hasOpened = true;
      listener.opened();
    };
    this.channel.onmessage = ({ data }) => typeof data === "string" ? listener.message(parse(data)) : listener.data(data);
    this.channel.onclose = () => this.#fail();
    connection.onconnectionstatechange = () => connection.connectionState === "failed" && this.#fail();
    connection.onicecandidate = ({ candidate }) => {
      if (/^\S+ \d+ udp /i.test(candidate?.candidate ?? "")) listener.signal({ candidate: candidate?.candidate });
    };
    if (isChild) this.#describe(connection.createOffer());
  }

  get isOpen() {
    return !this.#isClosed && this.channel.readyState === "open";
  }

  /**
   * Sends `message` if the link is open.
   * @param {object} message
   */
  send(message) {
    try {
      if (this.isOpen) this.channel.send(JSON.stringify(message));
    } catch {
      // The channel is closing, which its own event reports.
    }
  }

  /**
   * Takes what the other end has sent.
   * @param {Signal} signal
   */
  take({ description: sdp, candidate }) {
    const connection = this.#connection;
    // One candidate that this browser cannot use leaves the others.
    if (sdp === undefined) return void connection.addIceCandidate({ candidate, sdpMLineIndex: 0 }).catch(() => {});
    const taken = connection.setRemoteDescription({ type: this.#isChild ? "answer" : "offer", sdp });
    if (this.#isChild) taken.catch(() => this.#fail());
    else this.#describe(taken.then(() => connection.createAnswer()));
  }

  close() {
    this.#isClosed = true;
    this.channel.onopen = this.channel.onmessage = this.#connection.onicecandidate = null;
    this.#connection.close();
  }

  /**
   * A description is sent before it is set, so that it has no candidates and precedes them.
   * @param {Promise<RTCSessionDescriptionInit>} making
   */
  #describe(making) {
    making.then((description) => {
      this.#listener.signal({ description: description.sdp });
      return this.#connection.setLocalDescription(description);
    }).catch(() => this.#fail());
  }

  #fail() {
    if (!this.#isClosed) this.#listener.failed(this.hasOpened ? "closed" : "unreachable");
  }
}
