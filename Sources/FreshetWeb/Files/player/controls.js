// @ts-check
// The player's elements: the video, its title and sentence, and controls for mouse, touch and keyboard.
import { Captions } from "./captions.js";
import { html, setText, svg } from "./page.js";
import { SeekBar } from "./seekbar.js";

/** @import { Past } from "./seekbar.js" */
/** @typedef {{ offers: { name: string }[], current: string, choice: string }} Qualities */

const SPEAKER = "M3 9v6h4l5 5V4L7 9z";
const ICONS = {
  play: "M7 4v16l13-8z",
  pause: "M7 5v14M17 5v14",
  sound: `${SPEAKER}M16 9q3 3 0 6M19 6q5.5 6 0 12`,
  muted: `${SPEAKER}M16 9l6 6M22 9l-6 6`,
  enter: "M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5",
  captions: "M3 5h18v14H3zM10.5 10H7v4h3.5M17.5 10H14v4h3.5",
  leave: "M9 4v5H4M20 9h-5V4M15 20v-5h5M4 15h5v5",
};
/** The controls disappear when the pointer rests for so long. */
const REST_MILLISECONDS = 3000;
/** The click of a tap follows its end within so long, if it has one. */
const CLICK_MILLISECONDS = 350;
const SHARE_HELP = "This page exchanges the stream with other viewers on your network. They can learn your IP address.";

/** @param {keyof typeof ICONS} name */
const icon = (name) => svg("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", { d: ICONS[name] }));

/**
 * @param {HTMLButtonElement} button
 * @param {keyof typeof ICONS} name
 * @param {string} label
 */
function setButton(button, name, label) {
  if (button.title === label) return;
  button.title = button.ariaLabel = label;
  button.replaceChildren(icon(name));
}

export class Controls {
  video = html("video", { playsinline: "" });
  captions = new Captions(this.video);
  seekBar;
  /** It shows the last picture behind the video, while that gets another source. */
  #lastPicture = html("canvas", { hidden: "", "aria-hidden": "true" });
  #title = html("h2", { class: "title" });
  #sentence = html("p", { id: "word", role: "status" });
  #unmute = html("button", { class: "large unmute", type: "button" }, icon("muted"), "Turn sound on");
  #start = html("button", { class: "large start", type: "button" }, icon("play"), "Play");
  #login = html("button", { class: "large login", type: "button" }, "Log in again");
  #pause = html("button", { type: "button", "aria-keyshortcuts": "k" });
  #mute = html("button", { type: "button", "aria-keyshortcuts": "m" });
  #volume = html("input", { type: "range", min: "0", max: "1", step: "0.05", "aria-label": "Volume" });
  #share = html("button", { class: "share", type: "button", role: "switch", title: SHARE_HELP });
  #quality = html("select", { class: "quality", "aria-label": "Quality" });
  #fullScreen = html("button", { class: "last", type: "button", "aria-keyshortcuts": "f" });
  #element;
  #onTitle;
  #state = {
    hasAudio: false, hasVideo: true, isPaused: false, isBlocked: false, isWaiting: false, needsLogin: false, sentence: "",
  };
  /** @type {boolean | undefined} */
  #isSharing;
  /** The viewer has used the switch for sharing. */
  onShare = () => {};
  /** The viewer has chosen `auto` or a rendition. @type {(choice: string) => void} */
  onQuality = () => {};
  /** The viewer has turned the sound on or off, and so knows how. */
  #hasChosenSound = false;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #resting;

  /**
   * Fills `element`. With `onTitle`, it shows the programme's title and passes it on.
   * @param {HTMLElement} element
   * @param {(title: string) => void} [onTitle]
   */
  constructor(element, onTitle) {
    this.#element = element;
    this.#onTitle = onTitle;
    element.classList.add("player");
    element.tabIndex = 0;
    const { row, speed, link, replay, notice } = this.seekBar = new SeekBar(element);
    const right = html("span", { class: "right" }, this.#share, speed, this.captions.button, this.captions.menu);
    right.append(this.#quality, link, this.#fullScreen);
    this.captions.button.append(icon("captions"));
    const bar = html("div", { class: "bar" }, row, this.#pause, this.#mute, this.#volume, right);
    element.append(this.#lastPicture, this.video, this.captions.element, this.#title, this.#sentence);
    element.append(this.#unmute, this.#start, this.#login, replay, notice, bar);
    new ResizeObserver(() => element.style.setProperty("--bar", `${bar.offsetHeight}px`)).observe(bar, { box: "border-box" });
    this.#pause.onclick = () => this.#togglePause();
    this.#share.onclick = () => this.onShare();
    this.#quality.onchange = () => this.onQuality(this.#quality.value);
    this.#quality.hidden = true;
    this.#mute.onclick = () => this.#setMuted(!this.video.muted);
    this.#unmute.onclick = () => this.#setMuted(false);
    this.#start.onclick = () => this.#playWithSound();
    // A login page may refuse to be shown in a frame. The feed goes on by itself once the login is valid again.
    this.#login.onclick = () => self === top ? location.reload() : open(location.href, "_blank", "noopener");
    this.#volume.oninput = () => this.#setVolume(this.#volume.valueAsNumber);
    this.#fullScreen.onclick = this.video.ondblclick = () => this.#toggleFullScreen();
    this.video.onclick = () => this.#start.hidden ? this.#unmute.hidden || this.#setMuted(false) : this.#playWithSound();
    this.video.onvolumechange = element.onfullscreenchange = () => this.#draw();
    element.onpointermove = () => this.#wake();
    element.onpointerdown = ({ pointerType }) => {
      // The bar stays covered until the tap that shows it is over.
      element.classList.toggle("waking", pointerType !== "mouse" && !element.matches(".awake, .still"));
      this.#wake();
    };
    element.onclick = element.onpointercancel = () => element.classList.remove("waking");
    element.onpointerup = () => setTimeout(() => element.classList.remove("waking"), CLICK_MILLISECONDS);
    element.onkeydown = (event) => this.#press(event);
    element.onkeyup = () => this.seekBar.commit();
    this.video.onseeked = this.video.onplaying = () => this.#lastPicture.hidden = true;
    this.#wake();
    this.#draw();
  }

  /** The video is about to get another source. */
  keepPicture() {
    const { videoWidth: width, videoHeight: height, readyState } = this.video;
    if (readyState < 2 || width === 0) return;
    Object.assign(this.#lastPicture, { width, height, hidden: false }).getContext("2d")?.drawImage(this.video, 0, 0);
  }

  /**
   * Without `isSharing`, there is no switch for it.
   * @param {{
   *   title?: string, hasAudio?: boolean, hasVideo?: boolean, isPaused?: boolean, isSharing?: boolean, sentence?: string,
   *   isBlocked?: boolean, isWaiting?: boolean, needsLogin?: boolean, quality?: Qualities, past?: Past,
   * }} state
   */
  show(state) {
    const { title, hasAudio = false, hasVideo = true, isSharing, sentence = "", quality } = state;
    const { isPaused = false, isBlocked = false, isWaiting = false, needsLogin = false } = state;
    this.#showQuality(quality ?? { offers: [], current: "", choice: "" });
    this.seekBar.show(state.past);
    if (title !== undefined && this.#onTitle) {
      setText(this.#title, title);
      this.#onTitle(title);
    }
    if ((this.#state.sentence && !sentence) || (isSharing && !this.#isSharing)) this.#wake();
    this.#state = { hasAudio, hasVideo, isPaused, isBlocked, isWaiting, needsLogin, sentence };
    this.#isSharing = isSharing;
    this.#draw();
  }

  /** @param {Qualities} quality */
  #showQuality({ offers, current, choice }) {
    const menu = this.#quality, label = (/** @type {string} */ name) => name === "source" ? "Original" : name;
    const names = ["auto", ...offers.map(({ name }) => name)], value = names.includes(choice) ? choice : current;
    menu.hidden = offers.length === 0;
    // An open menu closes when its options are replaced.
    if (names.join() !== [...menu.options].map((option) => option.value).join()) {
      menu.replaceChildren(...names.map((name) => new Option(label(name), name)));
    }
    setText(menu.options[0], choice === "auto" ? `Auto (${label(current)})` : "Auto");
    if (menu.value !== value) menu.value = value;
  }

  #draw() {
    const { hasAudio, hasVideo, isPaused, isBlocked, isWaiting, needsLogin, sentence } = this.#state;
    const { muted, volume } = this.video;
    const isSharing = this.#isSharing;
    const isFull = document.fullscreenElement === this.#element;
    setText(this.#sentence, sentence);
    this.#element.classList.toggle("still", Boolean(sentence) || isPaused || !hasVideo);
    this.#element.classList.toggle("radio", !hasVideo && !sentence);
    // A waiting page has not yet learned whether the browser allows sound without a click.
    const lacksClick = navigator.userActivation?.hasBeenActive === false && this.video.played.length === 0;
    this.#login.hidden = !(needsLogin && sentence);
    this.#start.hidden = !isBlocked || !this.#login.hidden;
    if (!this.#start.hidden || !this.#login.hidden) this.seekBar.replay.hidden = true;
    const lacksSound = sentence ? isWaiting && (muted || lacksClick) && this.seekBar.replay.hidden : hasAudio && muted;
    this.#unmute.hidden = this.#hasChosenSound || !lacksSound || !this.#start.hidden || !this.#login.hidden;
    // The button stays without audio, since a silent slate may come before the programme.
    this.#volume.hidden = !hasAudio;
    this.#share.hidden = isSharing === undefined;
    this.#share.ariaChecked = `${isSharing ?? false}`;
    setText(this.#share, isSharing ? "Sharing with nearby viewers" : "Not sharing");
    this.#volume.valueAsNumber = muted ? 0 : volume;
    this.#fullScreen.hidden = !hasVideo || !(document.fullscreenEnabled || "webkitEnterFullscreen" in this.video);
    setButton(this.#pause, isPaused ? "play" : "pause", isPaused ? "Play (K)" : "Pause (K)");
    setButton(this.#mute, muted ? "muted" : "sound", muted ? "Turn sound on (M)" : "Turn sound off (M)");
    setButton(this.#fullScreen, isFull ? "leave" : "enter", isFull ? "Leave full screen (F)" : "Full screen (F)");
  }

  #wake() {
    clearTimeout(this.#resting);
    this.#element.classList.add("awake");
    this.#resting = setTimeout(() => this.#element.classList.remove("awake"), REST_MILLISECONDS);
  }

  /** @param {KeyboardEvent} event */
  #press(event) {
    this.#wake();
    const key = event.key.toLowerCase();
    const isButtons = key === " " && event.target instanceof HTMLButtonElement;
    if (event.ctrlKey || event.metaKey || event.altKey || isButtons || event.target instanceof HTMLSelectElement) return;
    if (event.target !== this.#volume && this.seekBar.press(key, event.shiftKey)) return event.preventDefault();
    if (key === " " || key === "k") this.#togglePause();
    else if (key === "m") this.#setMuted(!this.video.muted);
    else if (key === "c") this.captions.toggle();
    else if (key === "f") this.#toggleFullScreen();
    else if (key === "arrowup") this.#setVolume(this.#volume.valueAsNumber + 0.1);
    else if (key === "arrowdown") this.#setVolume(this.#volume.valueAsNumber - 0.1);
    else return;
    event.preventDefault();
  }

  #togglePause() {
    // A new source ends the request to play, and makes its own.
    if (this.video.paused) this.video.play().catch(() => {});
    else this.video.pause();
  }

  #playWithSound() {
    if (!this.#hasChosenSound) this.#setMuted(false);
    if (document.activeElement === this.#start) this.#element.focus();
    this.#togglePause();
  }

  /** @param {boolean} isMuted */
  #setMuted(isMuted) {
    this.#hasChosenSound = true;
    this.video.muted = isMuted;
    if (this.video.volume === 0) this.video.volume = 1;
    // The button that had the focus disappears, and the keys must go on working.
    if (document.activeElement === this.#unmute) this.#element.focus();
    this.#draw();
  }

  /** @param {number} volume */
  #setVolume(volume) {
    this.#hasChosenSound = true;
    this.video.volume = Math.min(Math.max(volume, 0), 1);
    this.video.muted = this.video.volume === 0;
  }

  #toggleFullScreen() {
    if (document.fullscreenElement) document.exitFullscreen();
    else if (document.fullscreenEnabled) this.#element.requestFullscreen();
    // An iPhone shows only a video element in full screen.
    else Reflect.get(this.video, "webkitEnterFullscreen")?.call(this.video);
  }
}
