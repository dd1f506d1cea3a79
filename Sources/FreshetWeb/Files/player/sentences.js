// @ts-check
// What the viewer is told while there is no picture.

/** @import { Track } from "./codecs.js" */
/** @import { Ladder } from "./quality.js" */
/** @import { Recording } from "./spans.js" */
/** @typedef {"waiting" | "live" | "away" | "ended" | "unavailable"} State */
/** @typedef {{ title: string, state: State, reason: string, refused?: boolean } & Ladder & Recording} Status */

/**
 * @typedef {object} Facts
 * @property {Status | undefined} status The gateway's last word.
 * @property {string} refusal Why the gateway refuses the connection.
 * @property {boolean} needsLogin A proxy in front of the gateway wants the viewer to log in.
 * @property {boolean} isConnected
 * @property {Track[]} undecodable The source's tracks that this browser cannot decode.
 * @property {boolean} isHopeless It cannot decode the transcoded tracks either.
 * @property {boolean} isPlayingOn Much is still buffered, as with a long delay.
 * @property {boolean} hasMedia Something is playing, or is paused.
 * @property {boolean} hasPlayed The page has had media. A gateway that has restarted does not know that.
 * @property {boolean} isFrozen Playback stands still while the programme runs.
 * @property {boolean} isUplinkFull
 * @property {boolean} [isRewound] The picture is not the live one.
 * @property {boolean} hasDeclined The viewer has switched sharing off.
 */

/** @param {string} text */
export const capitalized = (text) => text.replace(/^./, (letter) => letter.toUpperCase()).replace(/\.?$/, ".");

/**
 * One or two sentences; "" while all is well.
 * @param {Facts} facts
 */
export function sentence(facts) {
  const { status, refusal, isConnected, undecodable, isHopeless, isPlayingOn, hasMedia, hasPlayed, isFrozen } = facts;
  if (isPlayingOn && !isFrozen) return "";
  if (facts.needsLogin) return "Your login has expired.";
  if (refusal) return capitalized(refusal);
  if (facts.isRewound && isConnected) return "";
  if (status?.state === "ended" && !facts.isRewound) return "The programme has ended.";
  if (!status) return "Connecting…";
  if (!isConnected) return "The connection is lost. Reconnecting…";
  if (status.state === "waiting" && !hasPlayed) return "The programme has not begun. It will play here by itself.";
  if (status.state === "waiting" || status.state === "away") {
    return "The programme has paused or ended. If it goes on, it will play here.";
  }
  const names = undecodable.map(({ name, kind }) => `${name} ${kind}`).join(" or ");
  const problem = names && `This browser cannot decode the ${names}`;
  if (status.state === "unavailable") return `${problem ? `${problem}, and` : "It cannot be played:"} ${status.reason}.`;
  if (isHopeless) return `${problem}. Try another browser.`;
  if (isFrozen && facts.isUplinkFull) {
    const advice = facts.hasDeclined ? "Turn sharing on to watch with others." : "The programme will play here when it can.";
    return `Your network's connection is full. ${advice}`;
  }
  if (isFrozen) return "The picture has stopped. Waiting for the stream…";
  return hasMedia ? "" : "Starting…";
}
