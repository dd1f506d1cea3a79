// The targets and the steering together, with a model of a video element in virtual time.
import { equal, ok, throws } from "node:assert/strict";
import { Steering } from "../../../Sources/FreshetWeb/Files/player/steering.js";
import { AdaptiveTarget, FixedTarget, parseDelay } from "../../../Sources/FreshetWeb/Files/player/target.js";

const FRAME = 0.04, TICK = 0.005;

/**
 * Plays a stream whose frame at media time t leaves the gateway at t. `arrival(t)` is when it comes; a frame without one
 * is lost. The element needs 30 ms of buffer to play on, and 200 ms to begin. Below `floor` it waits without an
 * event. Returns each second's delay.
 */
function play({ seconds, arrival, target = new AdaptiveTarget(), joins = 1.9, clockRate = 1, seekCost = 0.1, floor = 0 }) {
  const steering = new Steering(), ranges = [], result = { delays: [], stalls: [], underruns: [], seeks: 0 };
  let frame = 0, position = -1, rate = 1, isPlaying = false, seekEnd;
  for (let tick = Math.round(joins / TICK); tick * TICK < seconds; tick++) {
    const now = tick * TICK;
    const ahead = (ranges.find(([from, to]) => position >= from && position <= to)?.[1] ?? position) - position;
    if (seekEnd <= now) seekEnd = void steering.noteSeeked(now);
    if (isPlaying && ahead < 0.03) {
      result.stalls.push(now);
      target.noteStall(now, ahead);
    }
    isPlaying = seekEnd === undefined && ahead >= (isPlaying ? 0.03 : 0.2);
    if (isPlaying && ahead < floor) result.underruns.push(now);
    else if (isPlaying) position += TICK * rate * clockRate;
    if (tick % 200 === 0) result.delays[tick / 200] = now - position;
    while (arrival(frame * FRAME) === undefined) frame++;
    if (arrival(frame * FRAME) > now) continue;
    const time = frame++ * FRAME, before = ranges.at(-1)?.[1];
    if (time - before < 0.001) ranges.at(-1)[1] = time + FRAME;
    else ranges.push([time, time + FRAME]);
    target.noteArrival(now, before ?? time + FRAME, time + FRAME);
    target.noteGatewayTime?.(time, time);
    if (seekEnd !== undefined) continue;
    const situation = { now, position, target: target.position(now), margin: target.margin(now), ranges };
    const decision = steering.decide({ ...situation, tolerance: target.tolerance, isAudible: true });
    rate = decision.rate;
    if (decision.hasUnderrun) target.noteUnderrun(now, ahead);
    if (decision.seek !== undefined) [position, seekEnd, isPlaying] = [decision.seek, now + seekCost, !++result.seeks];
  }
  return result;
}

const isBetween = (delays, least, most) => delays.every((delay) => delay >= least && delay <= most);

Deno.test("it reaches the live edge and stays there for an hour, whatever the sound card's clock does", () => {
  for (const clockRate of [0.998, 1, 1.002]) {
    const { delays, stalls } = play({ seconds: 3600, arrival: (time) => time + 0.01, clockRate });
    ok(isBetween(delays.slice(10), 0.04, 0.2));
    equal(stalls.length, 0);
  }
});

Deno.test("media that comes in bursts plays without stalls", () => {
  const { delays, stalls } = play({ seconds: 120, arrival: (time) => Math.ceil(time * 2) / 2 });
  ok(stalls.every((time) => time < 5) && isBetween(delays.slice(20), 0.4, 0.8));
});

Deno.test("a reserve covers a late chunk without a stall or more delay, and grows without a pause", () => {
  const arrival = (time) => time > 40 && time < 40.2 ? 40.2 : time + 0.01;
  const target = Object.assign(new AdaptiveTarget(), { wantedReserve: 0.2 });
  const { delays, stalls } = play({ seconds: 60, arrival, target });
  ok(stalls.length === 0 && isBetween(delays.slice(10), 0.25, 0.4) && play({ seconds: 60, arrival }).stalls.length > 0);
  const late = new AdaptiveTarget();
  const grown = play({ seconds: 40, arrival: (time) => (late.wantedReserve = time > 10 ? 0.3 : 0, time), target: late }).delays;
  ok(grown[39] > grown[9] + 0.25 && grown.slice(10).every((delay, index) => delay - grown[9 + index] < 0.03));
});

Deno.test("large keyframes within the reserve do not move the target", () => {
  const arrival = (time) => time % 4 < 0.9 ? time - time % 4 + 0.9 : time;
  const { delays, stalls } = play({ seconds: 60, arrival, target: Object.assign(new AdaptiveTarget(), { wantedReserve: 1 }) });
  ok(stalls.length === 0 && isBetween(delays.slice(10), 1, 1.4), `${delays}`);
});

Deno.test("the first picture does not wait for the rest of the reserve, and a stall's delay is kept for it", () => {
  const target = Object.assign(new AdaptiveTarget(), { wantedReserve: 1, firstReserve: 0 });
  const delays = [];
  for (let frame = 0; frame < 500; frame++) {
    const time = frame * FRAME, now = time >= 5 && time < 5.9 ? 5.9 : time;
    target.noteArrival(now, time, time + FRAME);
    if (frame % 25 === 0) delays.push(now - target.position(now));
  }
  ok(delays[3] < 0.3 && isBetween(delays.slice(7), 0.95, 1.3), `${delays}`);
});

Deno.test("a picture that stands says for how long", () => {
  const situation = { now: 0, position: 5, target: 4.5, margin: 0.1, tolerance: 0.03, ranges: [[0, 6]], isAudible: true };
  const steering = new Steering();
  equal(steering.decide(situation).wait, 0.5);
  ok(steering.decide({ ...situation, now: 0.501, target: 5.001 }).rate > 0);
});

Deno.test("the delay rises after a stall and falls again", () => {
  const { delays, stalls } = play({ seconds: 200, arrival: (time) => time >= 30 && time < 30.5 ? 30.5 : time });
  equal(stalls.length, 1);
  ok(delays[29] < 0.2 && delays[33] > 0.45 && delays[199] < 0.2);
});

Deno.test("stalls that recur become rare", () => {
  const { stalls } = play({ seconds: 1200, arrival: (time) => time % 15 < 0.3 ? time - time % 15 + 0.3 : time });
  ok(stalls.filter((time) => time > 600).length <= 3, `${stalls}`);
});

Deno.test("underruns that the browser does not announce become rare too", () => {
  const { delays, underruns } = play({ seconds: 1200, arrival: (time) => time, floor: 0.22 });
  const seconds = new Set(underruns.filter((time) => time > 600).map(Math.floor));
  ok(seconds.size <= 20 && isBetween(delays.slice(20), 0.2, 0.5), `${[...seconds]}`);
});

Deno.test("it jumps a gap, and an outage adds no delay", () => {
  for (const length of [0.3, 1, 20]) {
    const { delays } = play({ seconds: 80, arrival: (time) => time > 20 && time < 20 + length ? undefined : time });
    ok(isBetween(delays.slice(60), 0.04, 0.25), `${length}: ${delays}`);
  }
});

Deno.test("slow seeks are not repeated for ever", () => {
  const { delays, seeks } = play({ seconds: 60, arrival: (time) => time, joins: 9, seekCost: 1.5 });
  ok(seeks <= 3 && delays[59] < 0.2, `${seeks}, ${delays[59]}`);
});

Deno.test("pages with a fixed delay agree, whenever they join and however late their chunks come", () => {
  for (const [joins, lateness, clockRate] of [[0.1, 0, 1], [1.9, 0.3, 1.001], [0.7, 0.1, 0.999]]) {
    const target = new FixedTarget(0.8);
    const { delays, stalls } = play({ seconds: 120, arrival: (time) => time + lateness, target, joins, clockRate });
    ok(isBetween(delays.slice(12), 0.78, 0.82) && stalls.length === 0, `${delays}`);
  }
});

Deno.test("a fixed delay that is too short plays as early as it can", () => {
  const { delays, stalls } = play({ seconds: 60, arrival: (time) => Math.ceil(time * 2) / 2, target: new FixedTarget(0.2) });
  ok(isBetween(delays.slice(20), 0.4, 0.8) && stalls.every((time) => time < 5), `${delays} ${stalls}`);
});

Deno.test("a delay is in milliseconds, within limits", () => {
  equal(parseDelay(null), undefined);
  equal(parseDelay("800"), 0.8);
  equal(parseDelay("800ms"), 0.8);
  for (const text of ["", "0.8", "99", "30001", "soon"]) throws(() => parseDelay(text), /from 100 to 30000/);
});

Deno.test("where a change of the rate interrupts playback, only a seek steers", () => {
  const decide = (target) =>
    new Steering(false).decide({ now: 1, position: 5, target, margin: 0.1, tolerance: 0.03, ranges: [[0, 9]], isAudible: true });
  ok([4.6, 4.9, 5.1, 5.5].map(decide).every(({ rate, seek }) => rate === 1 && seek === undefined));
  ok(decide(7).seek === 7);
});
