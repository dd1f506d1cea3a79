// @ts-check
// A stream's errors by ETSI TR 101 290.
import { count } from "./format.js";

/** @import { Fact } from "./elements.js" */

/** The API's counters, and their indicators in §5.2. */
const INDICATORS = {
  syncLoss: "1.1 Sync loss",
  syncByte: "1.2 Sync byte",
  pat: "1.3 PAT",
  continuity: "1.4 Continuity",
  pmt: "1.5 PMT",
  pid: "1.6 PID",
  transport: "2.1 Transport",
  crc: "2.2 CRC",
  pcrRepetition: "2.3a PCR repetition",
  pcrDiscontinuity: "2.3b PCR discontinuity",
  pcrAccuracy: "2.4 PCR accuracy",
  pts: "2.5 PTS",
};
const RECENT_SECONDS = 10;

/** Tells the counters that grow from those with old errors. */
export class Health {
  /** @type {Record<string, number>} */
  #counters = {};
  /** When each was last seen to grow. @type {Record<string, number>} */
  #times = {};

  /**
   * @param {Record<string, number>} counters
   * @param {number} now In seconds.
   * @returns {Fact[]}
   */
  describe(counters, now) {
    const before = this.#counters;
    this.#counters = counters;
    return Object.entries(INDICATORS).filter(([key]) => key in counters).map(([key, label]) => {
      if (counters[key] > before[key]) this.#times[key] = now;
      if (now - this.#times[key] < RECENT_SECONDS) return [label, `↑ ${count(counters[key])}`, "bad"];
      return [label, count(counters[key]), counters[key] > 0 ? "warning" : "faint"];
    });
  }
}
