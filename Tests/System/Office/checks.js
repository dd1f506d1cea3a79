// What must hold in an office soon after each fault.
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

/** The tabs that share one copy, and those that need their own. */
function partition({ tabs }) {
  const running = tabs.filter((tab) => !tab.frozenEvents);
  const peers = running.filter((tab) => tab.canPeer);
  const forwarding = peers.filter((tab) => !tab.isMetered);
  const sharing = peers.length > 1 && peers.length <= 4 * forwarding.length + 1 ? peers : [];
  const alone = running.filter((tab) => sharing.length === 0 || !tab.canPeer);
  return { sharing, alone, treeCount: Math.min(sharing.length, 1) };
}

/** How many copies of `rate` fit the uplink. */
const fitting = (office, rate) => Math.max(1, Math.floor(FITTING_SHARE * capacity(office) / rate));

/** How many of the tabs that need their own copy must play. */
function expectedAlone(office) {
  const { alone, treeCount } = partition(office);
  return Math.min(alone.length, fitting(office, office.plan.renditions.at(-1).rate) - treeCount);
}

function sample({ watching, gateway }) {
  return { time: time.now, size: gateway.chunkSize, played: new Map(watching.map((tab) => [tab, tab.video.playedTime])) };
}

/** What was wrong since the sample `first`; undefined for nothing. */
function problem(office, first, needsSource) {
  const { plan, gateway } = office;
  const span = time.now - first.time;
  const { sharing, alone, treeCount } = partition(office);
  const stands = (tab) => !tab.isHidden && tab.video.playedTime - first.played.get(tab) < PLAYED_SHARE * span;
  const standing = sharing.filter(stands).map(({ number }) => number);
  if (standing.length > 0) return `${standing.length} of ${sharing.length} sharing pages stand: ${standing.slice(0, 5)}`;
  const expected = expectedAlone(office);
  const waiting = alone.filter(stands);
  if (alone.length - waiting.length < expected) return `${alone.length - waiting.length} pages play alone, not ${expected}`;
  const untold = waiting.find((tab) => tab.video.playedTime === first.played.get(tab) && !/is full/.test(tab.sentence));
  if (untold) return `page ${untold.number} waits, and says "${untold.sentence}"`;
  const rate = (gateway.chunkSize - first.size) / span;
  const needed = treeCount + alone.length;
  const copies = rate / plan.rate;
  if (copies > 1.1 * needed + 0.15) return `the uplink carries ${copies.toFixed(1)} copies, not ${needed}`;
  if (rate * 8 > plan.limit * 1.1) return "the stated limit is exceeded";
  const lower = [...sharing, ...alone].find((tab) => tab.session?.run?.name !== "source");
  if (needsSource && needed <= fitting(office, plan.rate) && lower) return `page ${lower.number} stays on a lower rendition`;
}

/** How many seconds an office may take to recover, when `size` bytes must pass beside the stream. */
export function allowance(office, fault, size) {
  const { plan } = office;
  const transfer = size / (capacity(office) - plan.rate);
  // Links take 8 s to fail, and a probe of a full uplink comes every 12 s.
  if (partition(office).alone.length > 0) return 35 + plan.gop + transfer;
  // A site that has been full may be changing its rendition, which a successor does at a keyframe.
  const quick = office.gateway.uplinkState === "open" ? { root: 3, hide: 1 } : {};
  return (quick[fault] ?? (fault === "outage" ? 15 : 10) + plan.gop) + transfer;
}

/** Returns the seconds until all is well. Throws if that is more than `limit`. */
export async function recovery(office, limit, { needsSource = false } = {}) {
  const start = time.now;
  const samples = [];
  for (;;) {
    samples.push(sample(office));
    await time.pass(STEP);
    if (office.gateway.forgeryCount > 0) throw new Error("an honest parent was reported for a forgery");
    if (samples.length < WINDOW / STEP) continue;
    const first = samples.shift();
    const found = problem(office, first, needsSource);
    if (!found) return first.time - start;
    if (first.time - start >= limit) throw new Error(`${found}, after ${limit.toFixed(0)} s`);
  }
}

/**
 * Throws unless the sharing pages that play go on playing for `seconds`, through the gateway's probes. So must as many
 * of the other pages as the uplink carries, and at least one page.
 */
export async function expectSteady(office, seconds) {
  const { played } = sample(office);
  const { sharing, alone } = partition(office);
  const playing = sharing.filter((tab) => !tab.isHidden && tab.video.readyState === 4);
  const expected = expectedAlone(office);
  await time.pass(seconds);
  const stood = (tab) => seconds - (tab.video.playedTime - played.get(tab));
  const longest = Math.max(0, ...playing.map(stood));
  if (longest > STEADY_PAUSE) throw new Error(`a page stands for ${longest.toFixed(1)} s without a fault`);
  const steady = alone.filter((tab) => tab.isHidden || stood(tab) <= STEADY_PAUSE);
  if (steady.length < expected) throw new Error(`${steady.length} pages go on playing alone, not ${expected}`);
  if (playing.length === 0 && steady.every((tab) => tab.isHidden)) throw new Error("no page plays");
}
