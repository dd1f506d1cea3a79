// An office: its uplink, its gateway, and tabs that run the viewer's page.
import { HANDSHAKE_SIZE } from "./browser.js";
import { Player } from "../../../Sources/FreshetWeb/Files/player/player.js";
import { Gateway } from "./gateway.js";
import { Video } from "./screen.js";
import { randomOf, time } from "./time.js";
import { Connection, Uplink } from "./uplink.js";

/** The bytes of a first page load. */
export const PAGE_SIZE = 22000 + HANDSHAKE_SIZE;

class Tab {
  video = new Video();
  /** Its sockets and peer connections. */
  resources = new Set();
  /** The most bytes a second that it takes from the gateway. */
  rate = Infinity;
  isClosed = false;
  isHidden = false;
  /** While it is frozen, the events that wait. */
  frozenEvents;

  constructor(office, traits) {
    Object.assign(this, { office, number: ++office.tabCount }, traits);
  }

  get canPeer() {
    return !this.isBlocked && !this.declines;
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

  constructor(node, plan) {
    time.reset();
    Math.random = randomOf(-plan.seed);
    this.plan = plan;
    this.random = plan.random;
    this.uplink = new Uplink(plan.uplink);
    this.gateway = new Gateway(node, plan);
  }

  /** The tabs that take the stream from the gateway for others. */
  get roots() {
    return [...this.gateway.granted].filter(({ tab, isParked }) => tab.canPeer && !isParked).map(({ tab }) => tab);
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
