// What the office sweep lets pass although it is not what was asked for. Each use is counted, and capped.

/** For each excuse, the share of the seeds that may use it. */
const SHARES = {
  "one of the two played shares is less with the budget": 0.15,
  "only the mean of several variations is no worse with the budget": 0.05,
  "no connection is fast enough for a picture": 0.05,
};
/** A short sweep has the seeds that are named for a rare case, so any sweep may use an excuse so often. */
const LEAST_LIMIT = 3;

export const [ONE_SHARE, VARIATIONS, NO_PICTURE] = Object.keys(SHARES);

/** @type {Map<string, Set<number>>} */
const seedsByExcuse = new Map();

/** @param {string} name @param {number} seed */
export function excuse(name, seed) {
  seedsByExcuse.set(name, (seedsByExcuse.get(name) ?? new Set()).add(seed));
}

/** Prints the excuses of a sweep of so many seeds. False if one was used too often. @param {number} seedCount */
export function reportExcuses(seedCount) {
  let isWithinLimits = true;
  for (const [name, share] of Object.entries(SHARES)) {
    const seeds = [...seedsByExcuse.get(name) ?? []];
    const limit = Math.max(LEAST_LIMIT, Math.ceil(share * seedCount));
    const verdict = seeds.length > limit ? "FAILED, too many are excused" : "excused";
    console.log(`office sweep: ${verdict}: ${name}: ${seeds.length} of at most ${limit} seeds [${seeds.slice(0, 5)}]`);
    isWithinLimits &&= seeds.length <= limit;
  }
  return isWithinLimits;
}
