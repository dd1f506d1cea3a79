// How much of their time an office's pages have played.
import { time } from "./time.js";

const STEP = 0.25;
/** A picture that moves for less than this share of a step has frozen. The player itself slows down to 0.9. */
const MOVING_SHARE = 0.8;
/** Between two freezes, a picture must move for so many seconds to count. Nobody can follow one that stutters. */
const SHORTEST_STRETCH = 5;

export class Viewing {
  /** For each step: how many pages watched, and how many of those that share and of the others played. */
  #steps = [];
  /** For each page: its played time, and the steps since its last freeze that have not been counted yet. */
  #stretches = new Map();

  constructor(office) {
    time.every(STEP, () => office.gateway.isEncoding && this.#sample(office.watching));
  }

  /** The share of the time. At most `copyLimit` pages without peers count at once, or one less beside sharing pages. */
  playedShare(copyLimit = Infinity) {
    let watched = 0;
    let played = 0;
    for (const { watching, sharing, alone } of this.#steps) {
      watched += watching;
      played += sharing + Math.min(alone, copyLimit - Math.min(sharing, 1));
    }
    return played / watched;
  }

  #sample(tabs) {
    const step = { watching: tabs.length, sharing: 0, alone: 0 };
    this.#steps.push(step);
    for (const tab of tabs) {
      if (!this.#stretches.has(tab)) this.#stretches.set(tab, { played: 0, length: 0, uncounted: [] });
      const stretch = this.#stretches.get(tab);
      const { playedTime } = tab.video;
      const moves = playedTime - stretch.played >= MOVING_SHARE * STEP;
      stretch.played = playedTime;
      stretch.length = moves ? stretch.length + STEP : 0;
      stretch.uncounted = moves ? [...stretch.uncounted, step] : [];
      if (stretch.length < SHORTEST_STRETCH) continue;
      for (const each of stretch.uncounted.splice(0)) each[tab.canPeer ? "sharing" : "alone"]++;
    }
  }
}
