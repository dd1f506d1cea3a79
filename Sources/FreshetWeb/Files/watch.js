// The page of `freshet watch --out http://`: one player and its counters.
import { absolute, byId, getJSON, megabits, poll, setRows } from "./page.js";
import { Player } from "./player.js";

const SILENCE_MILLISECONDS = 2000;
const player = new Player(byId("video"), byId("word"));
let before, lastData = -Infinity;

function absence(now) {
  if (!now.mp4) return "MP4 is turned off; open the stream in a player.";
  if (!now.open) return "The stream has ended.";
  if (now.bytesIn === 0) return "Waiting for the source.";
  return now.milliseconds - lastData > SILENCE_MILLISECONDS ? "The source is away; waiting for it." : "";
}

poll(async () => {
  let now;
  try {
    now = await getJSON("stats.json");
  } catch (error) {
    return player.setAbsence(error.message);
  }
  if (now.bytesIn !== before?.bytesIn) lastData = now.milliseconds;
  const seconds = (now.milliseconds - before?.milliseconds) / 1000;
  setRows(byId("facts"), [
    ["Rate", seconds > 0 ? megabits((now.bytesIn - before.bytesIn) * 8 / seconds) : "–"],
    ["Packets lost", now.missing],
    ["Dropped for slow clients", `${now.dropped} bytes`],
    ["Clients", `${now.clients} of ${now.clientLimit}`],
    ["In a player", absolute("stream.ts")],
    ["HLS", absolute("index.m3u8")],
  ]);
  player.open(now.mp4 && now.open ? "stream.mp4" : undefined);
  player.setAbsence(absence(now));
  before = now;
});
