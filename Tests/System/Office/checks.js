// What must hold in an office soon after each fault.
import { excuse, NO_PICTURE } from "./excuses.js";
import { time } from "./time.js";

/** All must hold for so many seconds, in which a page plays for this share at least. */
const WINDOW = 5, PLAYED_SHARE = 0.97;
const STEP = 0.25;
/** A page that plays steadily stands for so many seconds at most. */
const STEADY_PAUSE = 1.5;
/** A page's clock requests and reports cost the uplink so many bytes a second. */
const CONTROL_RATE = 120;
/** Copies fit if they need no more than this share of the uplink. */
const FITTING_SHARE = 0.7;

/** The uplink's bytes a second that are left for the stream. */
const capacity = ({ uplink, tabs }) => uplink.rate - tabs.length * CONTROL_RATE;

/** True when the line of `tab` carries `rate`. Where loss holds TCP below the source's rate, no page is sure to play. */
function carries({ uplink, plan }, tab, rate) {
  return rate <= FITTING_SHARE * tab.lineRate && plan.rate <= FITTING_SHARE * uplink.connectionRate;
}

/** The tabs that share one copy and those that need their own, if their connections can carry a copy. */
function partition(office) {
  const running = office.tabs.filter((tab) => !tab.frozenEvents && !tab.isReplaying);
  const able = running.filter((tab) => carries(office, tab, office.plan.renditions.at(-1).rate));
  const peers = able.filter((tab) => tab.canPeer);
  const forwarding = peers.filter((tab) => !tab.isMetered);
  const sharing = peers.length > 1 && peers.length <= 4 * forwarding.length + 1 ? peers : [];
  const alone = able.filter((tab) => sharing.length === 0 || !tab.canPeer);
  return { sharing, alone, treeCount: Math.min(sharing.length, 1), slowCount: running.length - able.length };
}

/** How many copies of `rate` fit the uplink. A download takes as much as each copy does. */
const fitting = (office, rate) => Math.max(1, Math.floor(FITTING_SHARE * capacity(office) / rate) - office.plan.downloads);

/** How many of the tabs that need their own copy must play. Tabs on slow lines may hold copies too. */
function expectedAlone(office) {
  const { alone, treeCount, slowCount } = partition(office);
  return Math.min(alone.length, fitting(office, office.plan.renditions.at(-1).rate) - treeCount - slowCount);
}

function sample({ watching, gateway: { chunkSize: size, replaySize } }) {
  return { time: time.now, size, replaySize, played: new Map(watching.map((tab) => [tab, tab.video.playedTime])) };
}

/** True when `tab` has not played steadily since the sample `first`. */
function stands(tab, first) {
  const played = tab.video.playedTime - (first.played.get(tab) ?? tab.video.playedTime);
  return !tab.isHidden && played < PLAYED_SHARE * (time.now - first.time);
}

/** What was wrong with the sharing pages since the sample `first`; undefined for nothing. */
function sharingProblem(office, first) {
  const { sharing } = partition(office);
  const standing = sharing.filter((tab) => stands(tab, first)).map(({ number }) => number);
  if (standing.length > 0) return `${standing.length} of ${sharing.length} sharing pages stand: ${standing.slice(0, 5)}`;
}

/** The same for the other pages, and for the uplink. */
function otherProblem(office, first, needsSource) {
  const { plan, gateway } = office;
  const { sharing, alone, treeCount, slowCount } = partition(office);
  const expected = expectedAlone(office);
  const waiting = alone.filter((tab) => stands(tab, first));
  if (alone.length - waiting.length < expected) return `${alone.length - waiting.length} pages play alone, not ${expected}`;
  const untold = waiting.find((tab) => tab.video.playedTime === first.played.get(tab) && !/is full/.test(tab.sentence));
  if (untold) return `page ${untold.number} waits, and says "${untold.sentence}"`;
  const rate = (gateway.chunkSize - first.size) / (time.now - first.time);
  const needed = treeCount + alone.length + slowCount;
  const copies = rate / plan.rate;
  if (copies > 1.1 * needed + 0.15) return `the uplink carries ${copies.toFixed(1)} copies, not ${needed}`;
  const replayRate = (gateway.replaySize - first.replaySize) / (time.now - first.time);
  if ((rate + replayRate) * 8 > plan.limit * 1.1) return "the stated limit is exceeded";
  // A hidden tab shows no picture, and does not probe for a better one.
  const shown = [...sharing, ...alone].filter((tab) => !tab.isHidden && carries(office, tab, plan.rate));
  // The large keyframes of other copies can fail the probes of a page that has stepped down by itself.
  const isOwnChoice = (tab) => plan.burst > 0 && !tab.canPeer && tab.session?.wanted !== "source";
  const lower = shown.find((tab) => tab.session?.run?.name !== "source" && !isOwnChoice(tab));
  if (needsSource && needed <= fitting(office, plan.rate) && lower) return `page ${lower.number} stays on a lower rendition`;
}

/** How many seconds the sharing pages and the others may take to recover, when `size` bytes must pass beside the stream. */
export function allowance(office, fault, size) {
  const { plan } = office;
  // A new link takes four messages from the gateway, and each waits in the queue that a download keeps full.
  const transfer = size / (capacity(office) - plan.rate) + 4 * plan.downloads * plan.queue;
  // A site that has been full may be changing its rendition, which a successor does at a keyframe.
  const quick = office.gateway.uplinkState === "open" ? { root: 3, hide: 1 } : {};
  // A page that was hidden has forgotten the jitter, and stalls once at a large keyframe or a retransmission.
  if (plan.burst || plan.loss || plan.downloads) delete quick.hide;
  const usual = (fault === "outage" ? 15 : 10) + plan.gop;
  if (partition(office).alone.length === 0) {
    const limit = (quick[fault] ?? usual) + transfer;
    return { sharing: limit, others: limit };
  }
  // A link to a page without UDP takes 8 s to fail, and a probe of a full uplink comes every 12 s.
  return { sharing: usual + (plan.blocked > 0 ? 8 : 0) + transfer, others: 35 + plan.gop + transfer };
}

/** Returns the seconds until all is well. Throws if the sharing pages or the others take longer than their `limits`. */
export async function recovery(office, limits, { needsSource = false } = {}) {
  const start = time.now;
  const samples = [];
  let haveSharingRecovered = false;
  for (;;) {
    samples.push(sample(office));
    await time.pass(STEP);
    if (office.gateway.forgeryCount > 0) throw new Error("an honest parent was reported for a forgery");
    if (samples.length < WINDOW / STEP) continue;
    const first = samples.shift();
    const ofSharing = sharingProblem(office, first);
    const found = ofSharing ?? otherProblem(office, first, needsSource);
    if (!found) return first.time - start;
    haveSharingRecovered ||= !ofSharing;
    const limit = haveSharingRecovered ? limits.others : limits.sharing;
    if (first.time - start >= limit) throw new Error(`${found}, after ${limit.toFixed(0)} s`);
  }
}

/**
 * Throws unless all sharing pages go on playing for `seconds`, through the gateway's probes. So must as many of the other
 * pages as the uplink carries. An office whose connections can carry a copy must show a picture.
 */
export async function expectSteady(office, seconds) {
  const { played } = sample(office);
  const { sharing, alone, slowCount } = partition(office);
  const expected = expectedAlone(office);
  await time.pass(seconds);
  const stood = (tab) => seconds - (tab.video.playedTime - played.get(tab));
  const isSteady = (tab) => tab.isHidden || stood(tab) <= STEADY_PAUSE;
  const unsteady = sharing.find((tab) => !isSteady(tab));
  if (unsteady) throw new Error(`page ${unsteady.number} stands for ${stood(unsteady).toFixed(1)} s without a fault`);
  const steady = alone.filter(isSteady);
  if (steady.length < expected) throw new Error(`${steady.length} pages go on playing alone, not ${expected}`);
  if (sharing.length + steady.length === 0 && alone.length > 0) throw new Error("no page plays");
  if (sharing.length + alone.length === 0 && slowCount > 0) excuse(NO_PICTURE, office.plan.seed);
}

/**
 * Throws unless the live pages play on beside the replays, and each viewer who went far back sees that time, or is live and
 * has been told why. Where there is capacity, some replay must run. Returns how many do.
 */
export async function expectReplays(office) {
  const { plan, gateway } = office;
  const wasOpen = gateway.uplinkState === "open";
  await expectSteady(office, 15);
  if (wasOpen && gateway.uplinkState !== "open") throw new Error("replays have filled the uplink");
  const wishing = office.watching.filter((tab) => tab.wish?.kind === "far");
  for (const { number, wish, past, notice } of wishing) {
    const played = past.position - wish.time;
    if (past.position === undefined && !notice) throw new Error(`page ${number} has no replay, and is not told`);
    if (played < -plan.gop || played > time.now - wish.madeAt) throw new Error(`page ${number} is ${played.toFixed(1)} s off`);
  }
  const { alone, treeCount, slowCount } = partition(office);
  const usable = Math.min(fitting(office, plan.rate), plan.limit ? plan.limit / 8 / plan.rate : Infinity);
  const isPlain = wasOpen && !plan.downloads && !plan.loss && !plan.homes;
  const count = office.tabs.filter((tab) => tab.isReplaying).length;
  if (isPlain && wishing.length > 0 && count === 0 && usable >= treeCount + alone.length + slowCount + 2) {
    throw new Error("no replay runs, though the uplink has capacity");
  }
  return count;
}
