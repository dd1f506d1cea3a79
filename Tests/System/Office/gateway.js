// The gateway's connections. They move messages and chunks as the service does, and leave all decisions to the real node.
import { RECORDING, Replay, UNIX_START } from "./recording.js";
import { CHUNK_SECONDS, Run, SCALE } from "./stream.js";
import { time } from "./time.js";
import { TICK } from "./uplink.js";

const TRACKS = [{ kind: "video", name: "H.264", codec: "avc1" }, { kind: "audio", name: "AAC", codec: "mp4a" }];
/** The source is away after so many seconds without a chunk. */
const SILENCE_LIMIT = 2.5;
/** The node's clock does not start at zero, as a host's does not. */
const microseconds = (seconds) => Math.round((1000 + seconds) * 1e6);

class Session {
  /** Its number at the node. */
  page;
  wanted = "source";
  plays = false;
  shared = [];
  /** The run that it reads, and the one that the page knows. */
  run;
  runID;
  total = 0;
  replay;

  constructor(gateway, socket) {
    Object.assign(this, { gateway, socket, tab: socket.connection.tab });
  }

  send(message) {
    const text = JSON.stringify(message);
    this.gateway.trace(this, "<", message);
    this.socket.deliver(text, text.length);
  }

  receive(message) {
    const { gateway } = this;
    const { type, run, from } = message;
    if (!gateway.sessions.has(this)) return;
    gateway.trace(this, ">", message);
    if (type === "time") {
      const microseconds = time.millisecond * 1000;
      return this.send({ ...message, microseconds, unixMicroseconds: UNIX_START * 1e6 + microseconds });
    }
    this.socket.connection.down(0);
    if (type === "share") this.page ??= gateway.numbered.push(this);
    if (message.reason === "forged") gateway.forgeryCount++;
    if (type === "received") {
      if (gateway.hasBudget) this.#tell({ type, bytes: message.bytes * SCALE });
    } else if (type === "padding") {
      if (gateway.uplinkState !== "full") this.pad(message.bytes * SCALE);
    } else if (type === "rendition") {
      this.wanted = message.rendition;
      this.update();
    } else if (type === "position") {
      if (this.replay) this.replay.position = message.at / 1000;
      this.#tellReplay();
    } else if (type === "play" && message.at) {
      this.replay = Object.assign(new Replay(message, gateway.plan, gateway.key), { grant: this.replay?.grant ?? "waiting" });
      gateway.replaying.add(this);
      this.#tellReplay();
    } else if (["play", "stop", "park", "resume"].includes(type)) {
      const isNew = type === "play" || type === "stop";
      if (isNew) this.#endReplay();
      if (isNew) Object.assign(this, { plays: type === "play", run: undefined, runID: from === undefined ? undefined : run });
      if (isNew || run === this.runID) Object.assign(this, { isParked: type === "park", number: from });
      this.#tell({ type: "request", request: type === "park" ? "parked" : from === undefined ? "start" : "continuation" });
      if (isNew) this.update();
    } else {
      this.#tell(type === "share" ? { ...message, budget: gateway.hasBudget } : message);
    }
  }

  close() {
    if (!this.gateway.sessions.delete(this)) return;
    this.gateway.granted.delete(this);
    this.gateway.replaying.delete(this);
    this.#tell({ type: "remove" });
  }

  /** Follows the stream and the node's choice of a rendition, and sends what has changed. */
  update() {
    const { state, runs, offers } = this.gateway;
    if (this.plays && state === "live" && this.rendition) this.#follow(runs.find(({ name }) => name === this.rendition));
    const current = this.run?.name;
    const rate = this.isParked ? this.run?.rate && this.run.nominalRate : this.run?.rate;
    const selection = `${this.page} ${this.plays} ${this.wanted} ${current} ${rate}`;
    if (selection !== this.selection) this.#tell({ type: "select", plays: this.plays, wanted: this.wanted, current, rate });
    this.selection = selection;
    const status = `${state} ${offers.length > 0 && current + this.shared}`;
    if (status === this.status) return;
    if (!this.status) this.send({ type: "site", key: btoa(String.fromCharCode(this.gateway.key)), stun: "1", budget: true });
    this.status = status;
    const renditions = offers.map(({ name, rate }) => ({ name, rate: rate / SCALE }));
    const recording = this.gateway.plan.rewinding ? RECORDING : {};
    this.send({ type: "status", state, renditions, rendition: current, shared: this.shared, ...recording });
  }

  pad(size) {
    const data = new Uint8Array(1 + Math.round(size / SCALE)).fill(3).buffer;
    if (this.socket.connection.queuedSize < this.gateway.plan.socketSize) this.#sendMedia(data, time.now);
  }

  sendChunks() {
    let { ageLimit = Infinity, byteLimit = Infinity } = this.grant;
    while (this.run && !this.isParked && this.total < byteLimit) {
      if (this.socket.connection.queuedSize >= this.gateway.plan.socketSize) return;
      if (this.run.name !== this.rendition) this.update();
      const number = this.run.numberFor(this.number);
      const chunk = this.run.chunks[number];
      if (!chunk || time.now - chunk.arrival > ageLimit / 1e6) return;
      this.number = number + 1;
      this.gateway.chunkSize += chunk.data.byteLength * SCALE;
      this.#sendMedia(chunk.data, chunk.arrival);
      // The first chunk changes the grant.
      if (!this.hasStarted) byteLimit = 0;
      this.hasStarted = true;
    }
  }

  sendReplay() {
    const { replay, gateway } = this;
    if (replay.grant === "refused") return this.#endReplay({ state: "refused", reason: "no capacity for a replay" });
    const total = this.total;
    while (this.total < replay.grant && !replay.isAhead && this.socket.connection.queuedSize < gateway.plan.socketSize) {
      if (replay.hasEnded) return this.#endReplay({ state: "ended" });
      if (!replay.hasBegun) this.#beginReplay();
      const [data, size] = replay.next();
      gateway.replaySize += size;
      this.#sendMedia(data, time.now);
    }
    if (this.total > total) this.#tellReplay();
  }

  #beginReplay() {
    const { id, run } = this.replay;
    this.replay.hasBegun = true;
    Object.assign(this, { plays: false, run: undefined }).update();
    this.send({ type: "run", run: run.id, replay: id, transcode: "off", source: TRACKS, tracks: TRACKS });
    this.socket.deliver(run.initialization, run.initialization.byteLength * SCALE);
  }

  #endReplay(outcome) {
    if (!this.replay) return;
    if (outcome) this.send({ type: "replay", replay: this.replay.id, ...outcome });
    this.replay = undefined;
    this.gateway.replaying.delete(this);
    this.#tell({ type: "replay" });
  }

  #tellReplay() {
    if (this.replay) this.#tell({ type: "replay", rate: this.gateway.plan.rate, lead: Math.round(this.replay.lead * 1000) });
  }

  #follow(run) {
    if (run !== this.run && this.gateway.runs.includes(this.run)) {
      if (this.grant && this.number > run.keyframe) return;
      this.send({ type: "switch", rendition: run.name, shift: 0 });
    }
    this.run = run;
    if (run.id === this.runID) return;
    Object.assign(this, { runID: run.id, number: undefined, isParked: false });
    this.send({ type: "run", run: run.id, transcode: "off", source: TRACKS, tracks: TRACKS });
    this.socket.deliver(run.initialization, run.initialization.byteLength * SCALE);
  }

  #sendMedia(data, due) {
    const size = data.byteLength * SCALE;
    this.total += size;
    this.socket.deliver(data, size);
    if (this.gateway.hasBudget) this.#tell({ type: "sent", size, total: this.total, due: microseconds(due) });
  }

  #tell(event) {
    if (this.page) this.gateway.events.push(Object.assign(event, { page: this.page }));
  }
}

export class Gateway {
  key = 0;
  /** The bytes of all live chunks that it has sent, and of all replays. */
  chunkSize = 0;
  replaySize = 0;
  forgeryCount = 0;
  isEncoding = false;
  trace = () => {};
  #tickCount = 0;

  constructor(node, plan, hasBudget) {
    Object.assign(this, { node, plan, hasBudget });
    this.start();
    time.every(TICK, () => this.isRunning && this.#tick());
  }

  start() {
    Object.assign(this, { isRunning: true, sessions: new Set(), granted: new Set(), numbered: [], runs: [], offers: [] });
    Object.assign(this, { state: "waiting", uplinkState: "open", chunkTime: undefined, key: this.key + 1, replaying: new Set() });
    this.events = [{ type: "start", firstLink: this.key * 1e6, limit: this.plan.limit }];
    if (this.isEncoding) this.startEncoder();
  }

  kill() {
    this.isRunning = false;
    for (const session of this.sessions) session.socket.reset();
    this.sessions.clear();
    this.granted.clear();
  }

  startEncoder() {
    this.isEncoding = true;
    this.runs = this.plan.renditions.map(({ name, rate }) => new Run(name, rate, this.plan, this.key));
  }

  accept(socket) {
    if (!this.isRunning) return undefined;
    const session = socket.connection.tab.session = new Session(this, socket);
    this.sessions.add(session);
    time.after(0, undefined, () => session.update());
    return session;
  }

  #tick() {
    const isChunkDue = ++this.#tickCount % Math.round(CHUNK_SECONDS / TICK) === 0;
    if (isChunkDue && this.isEncoding) {
      for (const run of this.runs) run.append();
      this.chunkTime = time.now;
    }
    if (this.#tickCount % 15 === 0 || (isChunkDue && this.runs[0]?.chunks.length === 1)) this.#updateStatus();
    for (const session of this.granted) session.sendChunks();
    for (const session of this.replaying) session.sendReplay();
    if (!isChunkDue && this.events.length === 0) return;
    for (const answer of this.node.step(microseconds(time.now), this.events.splice(0))) this.#obey(answer);
  }

  #updateStatus() {
    if (this.chunkTime) this.state = time.now - this.chunkTime < SILENCE_LIMIT ? "live" : "away";
    const offered = this.state === "live" && this.runs.length > 1 ? this.plan.renditions : [];
    this.offers = offered.map(({ name, rate }) => ({ name, rate: Math.round(rate / 125) }));
    if (this.runs.length > 1) this.events.push({ type: "status", offers: this.offers });
    for (const session of this.sessions) session.update();
  }

  #obey({ page, message, padding, grant, rendition, shared, replay }) {
    const session = this.numbered[page - 1];
    if (!this.sessions.has(session)) return;
    if (message?.type === "uplink") this.uplinkState = message.state;
    if (message) return session.send(message);
    this.trace(session, "=", { padding, grant, rendition, replay });
    if (replay !== undefined) return session.replay && Object.assign(session.replay, { grant: replay });
    if (padding) return session.pad(padding);
    if (rendition) return Object.assign(session, { rendition, shared }).update();
    session.grant = grant;
    session.hasStarted &&= Boolean(grant);
    if (grant) this.granted.add(session);
    else this.granted.delete(session);
  }
}
