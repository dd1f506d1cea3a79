// @ts-check
// What a page tells its gateways every two seconds.
import { now } from "../player/clock.js";

/** @import { Gateways } from "../player/gateways.js" */
/** @typedef {{ stalls: number, stalled?: number, delay?: number }} PlaybackReport Since the last one; times in seconds. */

/** A little under two seconds, so that a timer of one second does not just miss it. */
const INTERVAL = 1.95;

/** @param {number} [seconds] */
const milliseconds = (seconds) => seconds && Math.min(Math.max(Math.round(seconds * 1000), 0), 60000);

export class Reports {
  /** Bytes of new chunks from the parent, and from the site's own gateway. */
  peerBytes = 0;
  localBytes = 0;
  #time = now();
  #playback;

  /** @param {() => PlaybackReport} playback */
  constructor(playback) {
    this.#playback = playback;
  }

  /** @param {Gateways} gateways */
  sendIfDue(gateways) {
    if (now() - this.#time < INTERVAL) return;
    const { home, active, lacksPermission } = gateways;
    const { stalls, stalled, delay } = this.#playback();
    const { peerBytes, localBytes } = this;
    const report = { type: "report", peerBytes, stalls, stalled: milliseconds(stalled), delay: milliseconds(delay) };
    if (home.site) home.feed.send({ ...report, localBytes, lacksPermission: lacksPermission || undefined });
    if (active !== home && active?.site) active.feed.send(report);
    this.#time = now();
    this.peerBytes = 0;
    this.localBytes = 0;
  }
}
