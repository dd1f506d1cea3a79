// An office: its uplink, its gateway, and tabs that run the viewer's page.
import { HANDSHAKE_SIZE } from "./browser.js";
import { Player } from "../../../Sources/FreshetWeb/Files/player/player.js";
import { Gateway } from "./gateway.js";
import { Video } from "./screen.js";
import { randomOf, time } from "./time.js";
import { Connection, Uplink } from "./uplink.js";

/** The bytes of a first page load. */
export const PAGE_SIZE = 22000 + HANDSHAKE_SIZE;

/** Viewers at home have lines of their own. Those of the first few and of some others are too slow for the stream. */
function drawLine({ rate, homes }, { number, random }) {
  if (!homes) return Infinity;
  const isSlow = number <= homes.firstSlowCount || random() < homes.slowShare;
  return rate * (isSlow ? random.between(0.2, 0.8) : random.logarithmic(2, 20));
}

class Tab {
  video = new Video();
  /** Its sockets and peer connections. */
  resources = new Set();
  isClosed = false;
  isHidden = false;
  /** While it is frozen, the events that wait. */
  frozenEvents;

  constructor(office, traits) {
    Object.assign(this, { office, number: ++office.tabCount }, traits);
    this.lossRandom = randomOf(office.plan.seed * 1000 + this.number + 3e9 + office.plan.variation * 1e7);
    this.reseed(0);
    /** The bytes a second of its own line, and the most that it takes from the gateway now. */
    this.lineRate = this.rate = drawLine(office.plan, this);
    if (office.plan.variation > 0) this.reseed();
  }

  /** Its page gets the same random numbers in each phase, with and without the budget. */
  reseed(variation = this.office.plan.variation) {
    this.random = randomOf(this.office.phaseSeed + this.number + variation * 1e7);
  }

  get canPeer() {
    return !this.isBlocked && !this.declines;
  }

  /** True while it plays the gateway's recording, and takes no live stream. */
  get isReplaying() {
    return this.past?.position !== undefined && !this.session?.plays;
  }

  /** The viewer does `action`. */
  act(seconds, action) {
    time.after(seconds, this, action);
  }

  setPaused(isPaused) {
    this.video.advance();
    this.video.paused = isPaused;
    this.video.fire(isPaused ? "pause" : "play");
  }

  /** Its open peer connections. */
  get links() {
    return [...this.resources].filter(({ channel }) => channel?.readyState === "open");
  }

  close() {
    this.isClosed = true;
    this.office.tabs.splice(this.office.tabs.indexOf(this), 1);
    for (const resource of this.resources) resource.close();
  }

  freeze(seconds) {
    if (this.frozenEvents) return;
    this.frozenEvents = [];
    time.after(seconds, undefined, () => {
      time.runNext(this.frozenEvents);
      this.frozenEvents = undefined;
    });
  }

  /** Chromium pauses a muted video that is hidden. */
  setHidden(isHidden) {
    time.after(0, this, () => {
      this.isHidden = isHidden;
      this.video.fire("visibilitychange");
      if (!isHidden) return;
      this.video.advance();
      this.video.muted = true;
      this.video.paused = true;
      this.video.fire("pause");
    });
  }
}

export class Office {
  tabs = [];
  tabCount = 0;
  peerConnections = [];
  #phaseCount = 0;

  /** Unless it `hasBudget`, the gateway sends a copy to every page that asks. */
  constructor(node, plan, hasBudget) {
    time.reset();
    const random = randomOf(-plan.seed);
    Math.random = () => (time.tab?.random ?? random)();
    this.plan = plan;
    this.uplink = new Uplink(plan.uplink);
    this.uplink.downloadCount = plan.downloads;
    this.gateway = new Gateway(node, plan, hasBudget);
  }

  /** Each phase has its own random numbers, so that it has the same fault with and without the budget. */
  begin(phase) {
    this.phase = phase;
    this.phaseSeed = (this.plan.seed * 10 + ++this.#phaseCount) * 1000 + 2e9;
    this.random = randomOf(this.phaseSeed);
    for (const tab of this.tabs) tab.reseed();
  }

  /** The running tabs that take the stream from the gateway and have no parent; those with the most children first. */
  get roots() {
    const fed = [...this.gateway.granted].filter(({ isParked }) => !isParked).map(({ tab }) => tab);
    const roots = fed.filter((tab) => tab.canPeer && !tab.frozenEvents && !tab.links.some(({ isChild }) => isChild));
    return roots.sort((a, b) => b.links.length - a.links.length || a.number - b.number);
  }

  /** The tabs that should show a picture. */
  get watching() {
    return this.tabs.filter((tab) => !tab.frozenEvents && !tab.isHidden);
  }

  /** Opens the link in `count` new tabs within `seconds`. */
  open(count, seconds) {
    const { plan, random } = this;
    for (let index = 0; index < count; index++) {
      const tab = new Tab(this, {
        isBlocked: random() < plan.blocked,
        declines: random() < plan.declining,
        isMetered: random() < plan.metered,
      });
      const play = () => new Player(tab).open("https://gateway/show/");
      this.tabs.push(tab);
      time.after(random() * seconds, undefined, () => new Connection(this.uplink, tab).down(PAGE_SIZE, play));
    }
  }
}
