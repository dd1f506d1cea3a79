// How much of their time an office's pages have played.
import { time } from "./time.js";

const STEP = 0.25;
/** A picture that moves for less than this share of a step has frozen. The player itself slows down to 0.9. */
const MOVING_SHARE = 0.8;
/** Between two freezes, a picture must move for so many seconds to count as steady. Nobody can follow one that stutters. */
const SHORTEST_STRETCH = 5;

export class Viewing {
  /** For each step: how many pages watched, and how many of those that share and of the others played. */
  #steps = [];
  /** For each page: its played time, and the steps since its last freeze that have not been counted yet. */
  #stretches = new Map();

  constructor(office) {
    time.every(STEP, () => office.gateway.isEncoding && this.#sample(office.watching));
  }

  /**
   * The shares of the time in which pictures have moved at all, and steadily. At most `copyLimit` pages without peers count
   * at once, or one less beside sharing pages.
   */
  playedShares(copyLimit = Infinity) {
    const watched = this.#steps.reduce((sum, { watching }) => sum + watching, 0);
    const count = ({ sharing, alone }) => sharing + Math.min(alone, copyLimit - Math.min(sharing, 1));
    const share = (kind) => this.#steps.reduce((sum, step) => sum + count(step[kind]), 0) / watched;
    return { moving: share("moving"), steady: share("steady") };
  }

  #sample(tabs) {
    const step = { watching: tabs.length, moving: { sharing: 0, alone: 0 }, steady: { sharing: 0, alone: 0 } };
    this.#steps.push(step);
    for (const tab of tabs) {
      if (!this.#stretches.has(tab)) this.#stretches.set(tab, { played: 0, length: 0, uncounted: [] });
      const stretch = this.#stretches.get(tab);
      const { playedTime } = tab.video;
      const moves = playedTime - stretch.played >= MOVING_SHARE * STEP;
      const group = tab.canPeer ? "sharing" : "alone";
      if (moves) step.moving[group]++;
      stretch.played = playedTime;
      stretch.length = moves ? stretch.length + STEP : 0;
      stretch.uncounted = moves ? [...stretch.uncounted, step] : [];
      if (stretch.length < SHORTEST_STRETCH) continue;
      for (const each of stretch.uncounted.splice(0)) each.steady[group]++;
    }
  }
}
