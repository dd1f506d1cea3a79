// The office sweep: the viewer's page and the gateway's decisions behind a thin uplink, in virtual time.
import { allowance, expectSteady, recovery } from "./checks.js";
import { NodeProcess } from "./node.js";
import { Office, PAGE_SIZE } from "./office.js";
import { drawPlan, FAULTS, LINK_SIZE, RUN_SIZE } from "./plan.js";
import { time } from "./time.js";

const [program, ...words] = Deno.args;
const node = new NodeProcess(program);
/** The seconds of each recovery in offices whose pages all share, by the kind of fault. */
const recoveries = {};

function trace(office) {
  const print = (...parts) => console.log(time.now.toFixed(2), ...parts);
  office.gateway.trace = ({ tab }, direction, message) => {
    if (!["time", "report", "signal"].includes(message.type)) print(`page ${tab.number}`, direction, JSON.stringify(message));
  };
  time.every(1, () => {
    const feeds = [...office.gateway.granted].map(({ tab, run, socket }) =>
      `${tab.number}:${run?.name}:${(socket.connection.queuedSize / office.plan.rate).toFixed(1)}`);
    const playing = office.watching.filter(({ video }) => video.readyState === 4 && video.playbackRate > 0);
    print(office.phase, `${playing.length} of ${office.watching.length} play;`, office.gateway.uplinkState, ...feeds);
  });
}

/** People come as fast as half of the spare rate lets their pages load. */
async function start(office) {
  const { plan, gateway, uplink } = office;
  const seconds = 1 + 2 * plan.pages * PAGE_SIZE / (uplink.rate - (plan.startsEarly ? plan.rate : 0));
  if (plan.startsEarly) gateway.startEncoder();
  await time.pass(plan.random() * 10);
  office.open(plan.pages, seconds);
  await time.pass(seconds + 1);
  if (!plan.startsEarly) gateway.startEncoder();
  return plan.pages * (RUN_SIZE + LINK_SIZE);
}

async function runFaults(office) {
  for (const fault of ["start", ...office.plan.faults]) {
    office.phase = fault;
    const size = await (FAULTS[fault] ?? start)(office);
    const seconds = await recovery(office, allowance(office, fault, size));
    if (office.tabs.every((tab) => tab.canPeer)) (recoveries[fault] ??= []).push(seconds);
  }
  office.phase = "end";
  await expectSteady(office, office.gateway.uplinkState === "full" ? 15 : 3);
  if (office.plan.renditionCount > 1) await recovery(office, 90, { needsSource: true });
}

/** For ten minutes, viewers stay ten minutes on average and are replaced. Their first pictures count too. */
async function runChurn(office) {
  await start(office);
  await recovery(office, 30);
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
  console.log(`seed ${office.plan.seed}: pages play ${(100 * share).toFixed(2)} % of the time`);
}

const CHURN = {
  pages: 300,
  copies: 1.5,
  gop: 2,
  burst: 0,
  delay: 0.01,
  renditionCount: 1,
  blocked: 0,
  declining: 0,
  metered: 0,
  isLimitStated: false,
  faults: 0,
};
const isChurn = words.includes("--churn");
const seeds = words.filter((word) => !word.startsWith("--")).flatMap((word) => {
  const [first, last = first] = word.split("..").map(Number);
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
});
let passedCount = 0;
for (const seed of seeds) {
  const office = new Office(node, drawPlan(seed, isChurn ? CHURN : {}));
  if (words.includes("--trace")) trace(office);
  try {
    await (isChurn ? runChurn : runFaults)(office);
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
console.log(`office sweep: ${passedCount} of ${seeds.length} seeds passed`);
Deno.exit(passedCount > 0 && passedCount === seeds.length ? 0 : 1);
