// What the pages' modules need of a browser, in virtual time. Importing this replaces those globals.
import { time } from "./time.js";
import { Connection } from "./uplink.js";

/** A TLS handshake with its certificates, and a description of a data channel, in bytes. */
export const HANDSHAKE_SIZE = 3000, DESCRIPTION_SIZE = 450;
const LAN_DELAY = 0.002;

/** A hidden tab runs its timers once a second. */
function setTimeout(action, milliseconds) {
  const due = time.now + milliseconds / 1000;
  return time.after((time.tab.isHidden ? Math.ceil(due) : due) - time.now, time.tab, action);
}

function setInterval(action, milliseconds) {
  const handle = { action };
  const repeat = () => {
    if (!handle.action) return;
    setTimeout(repeat, milliseconds);
    action();
  };
  setTimeout(repeat, milliseconds);
  return handle;
}

function clearTimeout(handle) {
  if (handle) handle.action = undefined;
}

function promise(value) {
  time.hasPromises = true;
  return Promise.resolve(value);
}

class WebSocket {
  static OPEN = 1;
  readyState = 0;
  #session;

  constructor() {
    const { office } = time.tab;
    this.connection = new Connection(office.uplink, time.tab);
    time.tab.resources.add(this);
    const upgrade = () => {
      this.#session = this.readyState === 0 ? office.gateway.accept(this) : undefined;
      if (!this.#session) return this.reset();
      this.connection.down(200, () => {
        this.readyState ||= WebSocket.OPEN;
        this.onopen?.();
      });
    };
    this.connection.up(() =>
      office.gateway.isRunning ? this.connection.down(HANDSHAKE_SIZE, () => this.connection.up(upgrade)) : this.reset());
  }

  send(text) {
    this.connection.up(() => this.#session.receive(JSON.parse(text)));
  }

  /** The gateway sends `data`, which stands for `size` bytes. */
  deliver(data, size) {
    this.connection.down(size, () => this.onmessage?.({ data }));
  }

  reset() {
    this.connection.discard();
    this.connection.down(0, () => this.onclose?.());
  }

  close() {
    this.readyState = 3;
    this.connection.tab.resources.delete(this);
    this.connection.up(() => {
      this.connection.discard();
      this.#session?.close();
    });
  }
}

/** It fails after a round trip: the page asks only when its WebSocket was refused. */
function fetch() {
  return new Promise((_, reject) => time.after(2 * time.tab.office.uplink.delay, time.tab, () => reject(promise())));
}

class RTCPeerConnection {
  tab = time.tab;
  number = this.tab.office.peerConnections.push(this) - 1;
  channel = { readyState: "connecting", bufferedAmount: 0, send: (message) => this.#send(message.buffer ?? message) };

  createDataChannel() {
    this.tab.resources.add(this);
    return this.channel;
  }

  createOffer() {
    return promise({ sdp: `m=application ${this.number}`.padEnd(DESCRIPTION_SIZE) });
  }

  createAnswer() {
    return this.createOffer();
  }

  setLocalDescription() {
    const candidate = { candidate: `candidate:1 1 udp 1 ${this.number}.local 9 typ host` };
    time.after(0.01, this.tab, () => this.onicecandidate?.({ candidate }));
  }

  setRemoteDescription({ type, sdp }) {
    this.other = this.tab.office.peerConnections[parseInt(sdp.split(" ")[1])];
    this.isChild = type === "answer";
    return promise();
  }

  /** ICE, DTLS and SCTP follow the parent's candidate. */
  addIceCandidate() {
    const ends = [this, this.other];
    if (!this.isChild || ends.some(({ tab }) => tab.isBlocked)) return promise();
    time.after(0.05 + 0.15 * Math.random(), undefined, () => {
      if (ends.some(({ channel }) => channel.readyState === "closed")) return;
      for (const { tab, channel } of ends) {
        channel.readyState = "open";
        time.after(0, tab, () => channel.onopen?.());
      }
    });
    return promise();
  }

  /** The other end does not always learn of a tab that is closed. */
  close() {
    const isTold = this.channel.readyState === "open" && !(this.tab.isClosed && Math.random() < 0.5);
    this.channel.readyState = "closed";
    this.tab.resources.delete(this);
    if (isTold) time.after(LAN_DELAY, this.other.tab, () => this.other.channel.onclose());
  }

  #send(data) {
    time.after(LAN_DELAY, this.other.tab, () => {
      time.hasPromises = typeof data !== "string";
      this.other.channel.onmessage?.({ data });
    });
  }
}

/** A signature is the key's first byte. */
const subtle = { importKey: (_, bytes) => promise(bytes[0]), verify: (_, key, signature) => key === signature[0] };
const globals = {
  setTimeout,
  setInterval,
  clearTimeout,
  clearInterval: clearTimeout,
  WebSocket,
  fetch,
  RTCPeerConnection,
  AbortSignal: { timeout() {} },
  performance: { now: () => time.now * 1000 },
  crypto: { subtle },
  location: { href: "https://gateway/show/", search: "" },
  localStorage: { getItem: () => `${time.tab.declines}` },
  navigator: {
    get connection() {
      return { saveData: time.tab.isMetered };
    },
  },
  document: {
    get hidden() {
      return time.tab.isHidden;
    },
    addEventListener: (name, action) => time.tab.video.addEventListener(name, action),
  },
};
for (const [name, value] of Object.entries(globals)) Object.defineProperty(globalThis, name, { value });
