// The last minute of a channel's rate, loss and repair.
import { megabits, setText, svg } from "./page.js";

const SPAN_SECONDS = 60;
const perSecond = (value) => `${value < 10 && value > 0 ? value.toFixed(1) : Math.round(value)}/s`;
// `floor` is the least value at the top of a plot, so that one lost packet does not fill it.
const SERIES = [
  { key: "rate", label: "", floor: 1e5, text: megabits },
  { key: "lost", label: "lost ", floor: 5, text: perSecond },
  { key: "repaired", label: "repaired ", floor: 5, text: perSecond },
];

/** Turns running totals into values per second. */
export class History {
  points = [];
  #last;

  /** Takes the totals at `seconds` of the server's clock. */
  add(seconds, { rate, lost, repaired }) {
    const last = this.#last;
    if (seconds === last?.seconds) return;
    this.#last = { seconds, lost, repaired };
    // The clock goes back when the channel is made anew.
    if (!last || seconds < last.seconds) this.points = [];
    const growth = (now, before) => (this.points.length ? Math.max(0, now - before) / (seconds - last.seconds) : 0);
    this.points.push({ seconds, rate, lost: growth(lost, last?.lost), repaired: growth(repaired, last?.repaired) });
    this.points = this.points.filter((point) => seconds - point.seconds <= SPAN_SECONDS);
  }
}

/** Draws the three plots of `history` into `container`; `isLarge` adds each one's peak. */
export function drawPlots(container, { points }, isLarge = false) {
  SERIES.forEach(({ key, label, floor, text }, index) => {
    const plot = container.children[index] ?? container.appendChild(newPlot(key));
    const peak = Math.max(0, ...points.map((point) => point[key]));
    const top = Math.max(floor, peak) * 1.1;
    const last = points.at(-1);
    const line = points.map((point) => [100 + (point.seconds - last.seconds) / SPAN_SECONDS * 100, 100 - point[key] / top * 100]);
    setText(plot.firstChild, label + text(last?.[key] ?? 0) + (isLarge ? ` · peak in the last minute ${text(peak)}` : ""));
    plot.querySelector("polyline").setAttribute("points", line.join(" "));
    plot.querySelector("path").setAttribute("d", line.length ? `M${line[0][0]},100 L${line.join(" ")} V100 Z` : "");
  });
}

function newPlot(key) {
  const plot = document.createElement("span");
  plot.className = `plot ${key}`;
  const attributes = { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": true };
  plot.append(document.createElement("span"), svg("svg", attributes, svg("path"), svg("polyline")));
  return plot;
}
