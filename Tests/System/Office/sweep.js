// The office sweep: the viewer's page and the gateway's decisions behind a thin uplink, in virtual time.
import { allowance, expectReplays, expectSteady, recovery } from "./checks.js";
import { excuse, ONE_SHARE, reportExcuses, VARIATIONS } from "./excuses.js";
import { NodeProcess } from "./node.js";
import { Office, PAGE_SIZE } from "./office.js";
import { drawPlan, FAULTS, LINK_SIZE, REWINDS, RUN_SIZE } from "./plan.js";
import { time } from "./time.js";
import { Viewing } from "./viewing.js";

/** With the budget, pages may play so much less of their time than without it. */
const TOLERANCE = 0.02;
/** Two runs can differ by more than that by chance. A seed that does is judged by the mean of so many variations. */
const VARIATION_COUNT = 8;
/** The seconds from one fault to the next, at least. */
const SHORTEST_PHASE = 20;

const [program, ...words] = Deno.args;
const node = new NodeProcess(program);
/** The seconds of each recovery in offices whose pages all share, by the kind of fault. */
const recoveries = {};
/** For each seed, the share of their time that pages have played with the budget and without it. */
const shares = [];
/** For each office with `rewind`, how many replays have run. */
const replayCounts = [];

const percent = (share) => `${(100 * share).toFixed(2)} %`;
const mean = (runs, index, kind) => runs.reduce((sum, each) => sum + each[index][kind], 0) / runs.length;

const lesserShares = (runs) => ["moving", "steady"].filter((kind) => mean(runs, 0, kind) < mean(runs, 1, kind) - TOLERANCE);
/** Pictures that stutter move for a large part of the time, and steadiness can turn on one freeze. So both must be less. */
const isWorse = (runs) => lesserShares(runs).length === 2;

function comparison(runs) {
  const shares = (index) => `${percent(mean(runs, index, "moving"))} (steadily ${percent(mean(runs, index, "steady"))})`;
  return `pages play ${shares(0)} of the time, and ${shares(1)} without the budget`;
}

function trace(office) {
  const print = (...parts) => console.log(time.now.toFixed(2), ...parts);
  print(office.gateway.hasBudget ? "with the budget:" : "without the budget:", office.plan.summary);
  office.gateway.trace = ({ tab }, direction, message) => {
    if (!["time", "report", "signal", "position"].includes(message.type)) print(`page ${tab.number}`, direction, JSON.stringify(message));
  };
  time.every(1, () => {
    const feeds = [...office.gateway.granted].filter(({ isParked }) => !isParked).map(({ tab, run, socket }) =>
      `${tab.number}:${run?.name}:${(socket.connection.queuedSize / office.plan.rate).toFixed(1)}`);
    const playing = office.watching.filter(({ video }) => video.readyState === 4 && video.playbackRate > 0);
    print(office.phase, `${playing.length} of ${office.watching.length} play;`, office.gateway.uplinkState, ...feeds);
  });
}

function makeOffice(plan, hasBudget) {
  const office = new Office(node, plan, hasBudget);
  if (words.includes("--trace")) trace(office);
  return office;
}

/** People come as fast as half of the spare rate lets their pages load. */
async function open(office) {
  const { plan, gateway, uplink } = office;
  const seconds = 1 + 2 * plan.pages * PAGE_SIZE / (uplink.rate - (plan.startsEarly ? plan.rate : 0));
  if (plan.startsEarly) gateway.startEncoder();
  await time.pass(office.random() * 10 + plan.variation * 0.13);
  office.open(plan.pages, seconds);
  await time.pass(seconds + 1);
  if (!plan.startsEarly) gateway.startEncoder();
  return plan.pages * (RUN_SIZE + LINK_SIZE);
}

/** Returns when each phase has ended. */
async function runFaults(office) {
  const ends = [];
  for (const fault of ["start", ...office.plan.faults]) {
    office.begin(fault);
    const start = time.now;
    const size = await (FAULTS[fault] ?? REWINDS[fault] ?? open)(office);
    const seconds = await recovery(office, allowance(office, fault, size));
    if (office.tabs.every((tab) => tab.canPeer)) (recoveries[fault] ??= []).push(seconds);
    if (fault === "rewind") replayCounts.push(await expectReplays(office));
    await time.pass(start + SHORTEST_PHASE - time.now);
    ends.push(time.now);
  }
  office.begin("end");
  await expectSteady(office, office.gateway.uplinkState === "full" ? 15 : 3);
  if (office.plan.renditionCount > 1) await recovery(office, { sharing: 90, others: 90 }, { needsSource: true });
  return [...ends.slice(0, -1), time.now];
}

/** Causes the same faults at the same times as a run whose phases had these `ends`. Returns the played shares. */
async function repeatFaults(plan, ends, hasBudget) {
  const office = makeOffice(plan, hasBudget);
  const viewing = new Viewing(office);
  for (const [index, fault] of ["start", ...office.plan.faults].entries()) {
    office.begin(fault);
    await (FAULTS[fault] ?? REWINDS[fault] ?? open)(office);
    await time.pass(ends[index] - time.now);
  }
  // Pages that wait for a stated limit do what the operator wants. A stream's rate varies by 5 %.
  const copyLimit = plan.limit && Math.max(1, Math.floor(plan.limit / 8 / plan.renditions.at(-1).rate / 1.05));
  return viewing.playedShares(hasBudget ? undefined : copyLimit);
}

/** Runs the faults in `office`, and again without the budget. Throws if pages play clearly more without it. */
async function compare(office) {
  const { plan } = office;
  const viewing = new Viewing(office);
  const ends = await runFaults(office);
  const runs = [[viewing.playedShares(), await repeatFaults(plan, ends, false)]];
  shares.push(runs[0]);
  if (lesserShares(runs).length === 1) excuse(ONE_SHARE, plan.seed);
  if (!isWorse(runs)) return;
  for (let variation = 1; variation < VARIATION_COUNT; variation++) {
    const varied = { ...plan, variation };
    runs.push([await repeatFaults(varied, ends, true), await repeatFaults(varied, ends, false)]);
  }
  const verdict = comparison(runs);
  if (isWorse(runs)) throw new Error(verdict);
  excuse(VARIATIONS, plan.seed);
  console.log(`seed ${plan.seed}: ${comparison(runs.slice(0, 1))}; in ${VARIATION_COUNT} variations, ${verdict}`);
}

/** For ten minutes, viewers stay ten minutes on average and are replaced. Their first pictures count too. */
async function runChurn(office) {
  office.begin("churn");
  await open(office);
  await recovery(office, { sharing: 30, others: 30 });
  const played = (tabs) => tabs.reduce((sum, tab) => sum + tab.video.playedTime, 0);
  const began = time.now;
  let total = -played(office.tabs);
  while (time.now - began < 600) {
    const tab = office.random.pick(office.tabs);
    total += played([tab]);
    tab.close();
    office.open(1, 0);
    await time.pass(-Math.log(1 - office.random()) * 600 / office.tabs.length);
  }
  const share = (total + played(office.tabs)) / office.tabs.length / (time.now - began);
  console.log(`seed ${office.plan.seed}: pages play ${percent(share)} of the time`);
}

const CHURN = {
  pages: 300,
  copies: 1.5,
  gop: 2,
  burst: 0,
  delay: 0.01,
  loss: 0,
  downloads: 0,
  homes: undefined,
  renditionCount: 1,
  blocked: 0,
  declining: 0,
  metered: 0,
  isLimitStated: false,
  rewinding: 0,
  faults: 0,
};
const isChurn = words.includes("--churn");
const seeds = words.filter((word) => !word.startsWith("--")).flatMap((word) => {
  const [first, last = first] = word.split("..").map(Number);
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
});
let passedCount = 0;
for (const seed of seeds) {
  const office = makeOffice(drawPlan(seed, isChurn ? CHURN : {}), true);
  try {
    await (isChurn ? runChurn : compare)(office);
    passedCount++;
  } catch (error) {
    const reason = error.constructor === Error ? error.message : error.stack;
    console.log(`seed ${seed} FAILED at ${time.now.toFixed(0)} s, in "${office.phase}": ${reason}; ${office.plan.summary}`);
  }
}
for (const [fault, times] of Object.entries(recoveries).sort()) {
  times.sort((a, b) => a - b);
  const [median, high, longest] = [0.5, 0.9, 1].map((share) => times[Math.ceil(share * times.length) - 1]);
  console.log(`${fault}: recovery in ${median.toFixed(1)} s; 90 % in ${high.toFixed(1)} s; longest ${longest.toFixed(1)} s`);
}
console.log(`replays run in ${replayCounts.filter(Boolean).length} of ${replayCounts.length} offices whose viewers rewind`);
if (shares.length > 0) console.log(comparison(shares));
const hasFewExcuses = reportExcuses(seeds.length);
console.log(`office sweep: ${passedCount} of ${seeds.length} seeds passed`);
Deno.exit(passedCount > 0 && passedCount === seeds.length && hasFewExcuses ? 0 : 1);
