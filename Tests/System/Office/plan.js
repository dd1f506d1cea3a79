// What a seed draws: the office, the stream and the faults.
import { DESCRIPTION_SIZE, HANDSHAKE_SIZE } from "./browser.js";
import { PAGE_SIZE } from "./office.js";
import { UNIX_START } from "./recording.js";
import { randomOf, time } from "./time.js";

/** The bytes that a page needs from the gateway for a new run, and for a new link. */
export const RUN_SIZE = 2200, LINK_SIZE = 2 * DESCRIPTION_SIZE + 1600;
const PAGE_LIMIT = 300;

/** A root, and some of the other tabs. A forwarding tab stays. */
function victims({ random, roots, watching }, share) {
  const spared = watching.findLast((tab) => tab.canPeer && !tab.isMetered && tab !== roots[0]);
  return watching.filter((tab) => (random() < share || tab === roots[0]) && spared && tab !== spared);
}

/** Each causes a fault, waits for its end, and returns the bytes that must then pass the uplink beside the stream. */
export const FAULTS = {
  root(office) {
    for (const tab of victims(office, 0)) tab.close();
    return 5 * LINK_SIZE;
  },

  async leave(office) {
    const tabs = victims(office, office.random.between(0.1, 0.6));
    for (const tab of tabs) time.after(office.random(), undefined, () => tab.close());
    await time.pass(1);
    return tabs.length * 3 * LINK_SIZE;
  },

  async crowd(office) {
    const count = Math.min(Math.ceil(office.random.logarithmic(3, 60)), PAGE_LIMIT - office.tabs.length);
    office.open(count, 1);
    await time.pass(1);
    return count * (PAGE_SIZE + HANDSHAKE_SIZE + RUN_SIZE + LINK_SIZE);
  },

  freeze(office) {
    const seconds = office.random.pick([1.5, 4, 12, 600]);
    const tabs = victims(office, office.random.between(0, 0.2));
    for (const tab of tabs) tab.freeze(seconds);
    return tabs.length * 5 * LINK_SIZE;
  },

  hide(office) {
    const tabs = victims(office, office.random.between(0.2, 0.9));
    for (const tab of office.tabs) tab.setHidden(tabs.includes(tab));
    return 0;
  },

  slowRoot({ roots: [root], plan, tabs }) {
    const hasSuccessor = tabs.filter((tab) => tab.canPeer && !tab.isMetered && !tab.frozenEvents).length > 3;
    if (!root || !hasSuccessor) return 0;
    root.rate = plan.rate / 2;
    time.after(20, undefined, () => root.rate = root.lineRate);
    return 5 * LINK_SIZE;
  },

  async outage({ random, uplink, tabs }) {
    const seconds = random.pick([0.5, 2, 2, 5, 15]);
    uplink.outageEnd = time.now + seconds;
    await time.pass(seconds);
    return seconds > 2 ? tabs.length * (HANDSHAKE_SIZE + LINK_SIZE) : 0;
  },

  async traffic({ random, uplink }) {
    uplink.otherShare = random.between(0.2, 0.9);
    await time.pass(random.between(3, 15));
    uplink.otherShare = 0;
    return 0;
  },

  async encoder({ random, gateway, tabs }) {
    gateway.isEncoding = false;
    await time.pass(random.between(0.5, 6));
    gateway.startEncoder();
    return tabs.length * RUN_SIZE;
  },

  async restart({ random, gateway, tabs }) {
    gateway.kill();
    await time.pass(random.between(0.3, 8));
    gateway.start();
    return tabs.length * (HANDSHAKE_SIZE + RUN_SIZE + 1000);
  },

  async download({ random, uplink }) {
    const count = random.pick([1, 1, 1, 4]);
    uplink.downloadCount += count;
    await time.pass(random.between(8, 25));
    uplink.downloadCount -= count;
    return 0;
  },
};

/** What viewers do in an office with `rewind`. Each is a phase as a fault is. */
export const REWINDS = {
  /** Some go far back, some just beyond the page's minute and catch up, and some rewind briefly or pause. */
  async rewind(office) {
    const { random, plan } = office;
    const tabs = victims(office, plan.rewinding);
    for (const tab of tabs) {
      const kind = random.pick(["far", "far", "far", "near", "brief", "pause"]), delay = random() * 2;
      const distance = { far: random.between(600, 3000), near: random.between(65, 80), brief: random.between(5, 40) }[kind];
      if (kind === "pause") {
        tab.act(delay, () => tab.setPaused(true));
        tab.act(random.between(2, 5), () => tab.setPaused(false));
        continue;
      }
      tab.act(delay, () => {
        tab.wish = { kind, time: UNIX_START + time.now - distance, madeAt: time.now };
        tab.seekBar.onSeek(tab.wish.time);
        if (kind === "near") tab.seekBar.onSpeed(2);
      });
    }
    await time.pass(5);
    return tabs.length * (3 * LINK_SIZE + RUN_SIZE);
  },

  async live(office) {
    const tabs = office.tabs.filter((tab) => tab.past?.position !== undefined);
    for (const tab of tabs) tab.act(office.random() * 2, () => tab.seekBar.onLive());
    await time.pass(2);
    return tabs.length * (LINK_SIZE + RUN_SIZE);
  },
};

/** In a third of the offices, a share of the viewers rewind after the faults, meet one more, and return. */
function drawRewinding(random, faults) {
  const rewinding = random.pick([0, 0, 0, 0, 0.1, 0.5]);
  return rewinding ? { rewinding, faults: [...faults, "rewind", random.pick(Object.keys(FAULTS)), "live"] } : {};
}

/** Each returns what differs from an ordinary `office`. */
const VARIANTS = {
  office: () => ({}),

  /** Wi-Fi without peers, on an uplink that has capacity for all or nearly all. */
  wireless(random) {
    const pages = Math.round(random.logarithmic(5, 30));
    return { pages, declining: 1, copies: Math.round(pages * random.logarithmic(0.8, 4)) };
  },

  /** A VPN without peers. Most have a wide link, so that only the viewers' own lines have a limit. */
  homes(random) {
    const pages = Math.round(random.logarithmic(5, 30));
    const homes = { firstSlowCount: random.pick([0, 1, 2, 3]), slowShare: random.pick([0, 0.1, 0.5]) };
    return { pages, declining: 1, homes, copies: random.pick([pages / 2, 200, 200, 200]) };
  },

  far: (random) => ({ delay: random.pick([0.04, 0.075]), loss: random.pick([0.001, 0.01]), hasBBR: random() < 0.7 }),
};

/** What the `office` has beside its first draws: a variant, large keyframes, and a download throughout. */
function drawVariant(random, office) {
  // The seconds of the stream's bytes that a keyframe holds. The other chunks keep half of the GOP's bytes.
  const burst = Math.min(random.pick([0, 0, 0, 0, 0.6, 1]), office.gop / 2);
  const name = random.pick(["office", "office", "office", "office", "wireless", "homes", "far"]);
  const variant = { ...office, burst, loss: 0, ...VARIANTS[name](random) };
  // Behind a longer queue each loss freezes the picture, with or without a budget. Such downloads are only faults.
  return { ...variant, downloads: random() < 0.2 && variant.copies > 3 && variant.queue <= 0.5 ? 1 : 0 };
}

/** The plan of `seed`, with the values of `fixed`. Rates are in bytes a second, and `limit` in bits. */
export function drawPlan(seed, fixed = {}) {
  const random = randomOf(seed);
  const rate = Math.round(random.between(250_000, 500_000) / 4) * 4;
  const office = {
    pages: Math.round(random.logarithmic(5, PAGE_LIMIT)),
    copies: Math.round(10 * random.logarithmic(1.5, 10)) / 10,
    gop: Math.round(random.logarithmic(1, 10.4)),
    renditionCount: random.pick([1, 1, 2, 3]),
    blocked: random.pick([0, 0, 0, 0, 0, 0.03, 0.2, 1]),
    declining: random.pick([0, 0, 0, 0, 0.05]),
    metered: random.pick([0, 0, 0.1]),
    isLimitStated: random() < 0.2,
    startsEarly: random() < 0.4,
    delay: random.pick([0.003, 0.01, 0.025, 0.06]),
    queue: random.pick([0.05, 0.1, 0.3, 0.5, 1]),
    // A proxy holds far more than the gateway's own socket.
    socketSize: random.pick([100_000, 100_000, 1_000_000]),
    faults: Array.from({ length: 3 }, () => random.pick(Object.keys(FAULTS))),
  };
  const drawn = { ...drawVariant(random, office), ...drawRewinding(random, office.faults), ...fixed };
  const names = ["source", "480p", "240p"].slice(0, drawn.renditionCount);
  return {
    ...drawn,
    seed,
    /** Other values keep the office and its faults, and change the pages' random numbers and their start. */
    variation: 0,
    rate,
    summary: Object.entries(drawn).filter(([, value]) => value)
      .map(([name, value]) => `${name}=${JSON.stringify(value).replaceAll('"', "")}`).join(" "),
    renditions: names.map((name, index) => ({ name, rate: rate / 2 ** index })),
    uplink: { rate: rate * drawn.copies, delay: drawn.delay, queue: drawn.queue, loss: drawn.loss, hasBBR: drawn.hasBBR },
    limit: drawn.isLimitStated ? Math.round(rate * drawn.copies * 8 * 0.8) : undefined,
  };
}
