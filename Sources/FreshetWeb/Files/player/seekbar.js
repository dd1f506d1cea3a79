// @ts-check
// The controls of a channel with `rewind`: the seek bar, LIVE, the speed, and the link to a moment. Times are Unix seconds.
import { html, setText, svg } from "./page.js";
import { distanceText, timeText } from "./spans.js";
import { Track } from "./track.js";

/** @import { Spans } from "./spans.js" */
/**
 * @typedef {object} Past
 * @property {Spans} spans
 * @property {number} [position] The time of the picture, unless that is the live one.
 * @property {number} [now] The gateway's time.
 * @property {number} speed
 * @property {boolean} isLive The channel has a stream.
 * @property {boolean} isOnBackup That stream is not the programme.
 */

const SPEEDS = [1, 1.25, 1.5, 2];
const STEP_COUNT = 1000;
/** An arrow key moves by so many seconds: alone, and with Shift. */
const SHORT_STEP = 10, LONG_STEP = 60;
const NOTICE_MILLISECONDS = 12000;
const LINK_ICON = "M10 14a4 4 0 0 0 6 0l3-3a4 4 0 0 0-6-6l-1 1M14 10a4 4 0 0 0-6 0l-3 3a4 4 0 0 0 6 6l1-1";

export class SeekBar {
  #time = html("span", { class: "time", "aria-hidden": "true" });
  slider = html("input", { type: "range", min: "0", max: `${STEP_COUNT}`, "aria-label": "Time" });
  #distance = html("span", { class: "distance", "aria-hidden": "true" });
  #track = new Track(this.slider);
  #live = html("button", { class: "live", type: "button", "aria-keyshortcuts": "l" }, "LIVE");
  row = html("div", { class: "seek", hidden: "" }, this.#track.element, " ", this.#time, " ", this.#distance, " ", this.#live);
  speed = html("select", { class: "speed", "aria-label": "Speed", hidden: "" });
  link = html("button", { type: "button", hidden: "" });
  replay = html("button", { class: "large replay", type: "button", hidden: "" }, "Watch the replay");
  notice = html("p", { class: "notice", role: "status" });
  /** @type {(time: number) => void} */
  onSeek = () => {};
  onLive = () => {};
  /** @type {(speed: number) => void} */
  onSpeed = () => {};
  /** @type {Past | undefined} */
  #past;
  /** The time that the viewer is dragging to, or has reached with a key that is still down. @type {number | undefined} */
  #chosenTime;
  /** The place of the pointer on the track. @type {number | undefined} */
  #pointedPlace;
  #isDragging = false;
  /** The pointer's button has just been released. Firefox sends one more `input` then, and no `change`. */
  #isReleasing = false;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #noticeTimer;

  /** @param {HTMLElement} player It takes the focus from a control that disappears. */
  constructor(player) {
    const { slider } = this;
    this.speed.append(...SPEEDS.map((speed) => new Option(`${speed}×`, `${speed}`)));
    this.link.title = this.link.ariaLabel = "Copy a link to this moment";
    this.link.append(svg("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", { d: LINK_ICON })));
    // The slider's steps serve assistive technology. A pointer chooses the time that the tooltip shows.
    slider.oninput = () => {
      if (this.#isReleasing) return this.show(this.#past);
      if (this.#pointedPlace !== undefined && this.#isDragging) this.#point(this.#pointedPlace);
      else this.#choose(this.#past?.spans.timeAt(slider.valueAsNumber / STEP_COUNT));
    };
    slider.onchange = () => this.#isDragging || this.commit();
    slider.onpointerdown = (event) => {
      if (event.button !== 0) return;
      this.#isDragging = true;
      this.#point(this.#track.placeOf(event));
    };
    slider.onpointermove = (event) => this.#point(this.#track.placeOf(event));
    slider.onpointerup = ({ pointerType }) => this.#endDrag(pointerType === "mouse" && slider.matches(":hover"));
    slider.onpointercancel = () => {
      this.#chosenTime = undefined;
      this.#endDrag(false);
    };
    slider.onpointerleave = () => this.#isDragging || this.#point(undefined);
    this.#live.onclick = () => this.onLive();
    this.speed.onchange = () => this.onSpeed(Number(this.speed.value));
    this.link.onclick = () => this.#copyLink();
    this.replay.onclick = () => {
      player.focus();
      this.#choose(this.#past?.spans.programmeStart);
      this.commit();
    };
  }

  /** @param {Past} [past] None for a channel that has nothing to rewind to. */
  show(past) {
    this.#past = past && !past.spans.isEmpty ? past : undefined;
    this.row.hidden = this.link.hidden = !this.#past;
    this.speed.hidden = past?.position === undefined;
    const hasProgramme = Boolean(past?.isLive && !past.isOnBackup);
    this.replay.hidden = this.#past?.spans.programmeStart === undefined || hasProgramme || past?.position !== undefined;
    if (!this.#past) return;
    const { spans, position, now, speed, isLive } = this.#past;
    const time = this.#chosenTime ?? position ?? spans.end, isAtLive = isLive && position === undefined;
    if (this.speed.value !== `${speed}`) this.speed.value = `${speed}`;
    this.#live.hidden = !isLive;
    this.#live.classList.toggle("on", isAtLive && hasProgramme);
    this.#live.title = this.#live.ariaLabel = isAtLive ? "Watching live" : "Go to live (L)";
    setText(this.#time, timeText(time));
    const shown = this.#chosenTime ?? position;
    setText(this.#distance, isLive && shown !== undefined && now !== undefined ? distanceText(now - shown) : "");
    this.slider.valueAsNumber = Math.round(spans.fraction(time) * STEP_COUNT);
    const extent = `recorded from ${timeText(spans.start)}${isLive ? "" : ` to ${timeText(spans.end)}`}`;
    // A screen reader would repeat the time each second while the slider has the focus.
    if (document.activeElement !== this.slider || this.#chosenTime !== undefined) {
      this.slider.ariaValueText = `${isAtLive && this.#chosenTime === undefined ? "Live" : timeText(time)}, ${extent}`;
    }
    this.#track.show(spans, spans.fraction(time));
    const place = this.#pointedPlace;
    this.#track.showTooltip(place === undefined ? "" : timeText(spans.timeAt(place)), place ?? 0);
  }

  /** @param {string} sentence It is shown for a while. */
  say(sentence) {
    setText(this.notice, sentence);
    clearTimeout(this.#noticeTimer);
    this.#noticeTimer = setTimeout(() => setText(this.notice, ""), NOTICE_MILLISECONDS);
  }

  /**
   * Returns true if `key`, in lower case, is one of its own. A seek by a key is made at `commit`.
   * @param {string} key
   * @param {boolean} isShifted
   */
  press(key, isShifted) {
    if (!this.#past) return false;
    const { spans, position, speed } = this.#past;
    const step = (key === "arrowleft" ? -1 : 1) * (isShifted ? LONG_STEP : SHORT_STEP);
    if (key === "arrowleft" || key === "arrowright") this.#choose(spans.moved(this.#chosenTime ?? position ?? spans.end, step));
    else if (key === "home") this.#choose(spans.start);
    else if (key === "l" || key === "end") this.onLive();
    else if (key !== "<" && key !== ">") return false;
    else if (position !== undefined) this.onSpeed(SPEEDS[SPEEDS.indexOf(speed) + (key === "<" ? -1 : 1)] ?? speed);
    return true;
  }

  /** Seeks to the time that was chosen, if there is one. */
  commit() {
    const time = this.#chosenTime;
    this.#chosenTime = undefined;
    if (time === undefined) return;
    setText(this.notice, "");
    this.onSeek(time);
  }

  /** @param {number | undefined} time */
  #choose(time) {
    this.#chosenTime = time;
    this.show(this.#past);
  }

  /** @param {number | undefined} place */
  #point(place) {
    this.#pointedPlace = place;
    this.#choose(this.#isDragging && place !== undefined ? this.#past?.spans.timeAt(place) : this.#chosenTime);
  }

  /** @param {boolean} isHovering The pointer stays on the track. */
  #endDrag(isHovering) {
    if (!this.#isDragging) return;
    this.#isDragging = false;
    this.#isReleasing = true;
    setTimeout(() => this.#isReleasing = false);
    this.commit();
    if (!isHovering) this.#point(undefined);
  }

  async #copyLink() {
    if (!this.#past) return;
    const time = this.#past.position ?? this.#past.spans.end;
    const others = location.search.slice(1).split("&").filter((parameter) => parameter && !parameter.startsWith("at="));
    const moment = new Date(Math.floor(time) * 1000).toISOString().replace(".000", "");
    const url = new URL(`?${[...others, `at=${moment}`].join("&")}`, location.href).href;
    try {
      await navigator.clipboard.writeText(url);
      this.say(`A link to ${timeText(time)} is copied.`);
    } catch {
      // A page that was loaded without HTTPS has no clipboard, and one in a frame may not use it.
      this.say(`The link to this moment: ${url}`);
    }
  }
}
