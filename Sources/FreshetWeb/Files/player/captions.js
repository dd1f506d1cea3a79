// @ts-check
// The captions of a video element: their text over the picture, their button and their menu.
import { html, setText } from "./page.js";

/** @import { Chunk, CaptionTrack } from "./chunk.js" */
/** @typedef {{ id: string, language: string | null, cues: { time: number, text: string }[] }} Track */

/** Where the browser remembers the viewer's choice. */
const CHOICE_KEY = "freshet-captions";
/** Cues are kept for so many seconds behind the picture, and no more of them than this. */
const KEPT_SECONDS = 30, CUE_LIMIT = 1000;
/** A stream has no captions any more when its keyframes bring none for so many seconds. */
const ABSENCE_SECONDS = 2;
/** Times are rounded by up to so many seconds. */
const TOLERANCE = 0.002;

/** @type {WeakMap<HTMLVideoElement, Captions>} */
const instances = new WeakMap();

/** @param {HTMLVideoElement} video */
export const captionsOf = (video) => instances.get(video);

/**
 * The primary language of a code such as de, ger or de-AT; other text as it is, in lower case.
 * @param {string} code
 */
function primary(code) {
  try {
    return new Intl.Locale(code.replace("_", "-")).language;
  } catch {
    return code.toLowerCase();
  }
}

/**
 * The track for `choice`: `off`, `on`, a language, or a track's id behind a colon. A track without a language stands for
 * any.
 * @template {Pick<Track, "id" | "language">} Each
 * @param {Each[]} tracks
 * @param {string} choice
 * @param {readonly string[]} preferred The viewer's languages.
 */
export function chooseTrack(tracks, choice, preferred) {
  if (choice === "off") return undefined;
  const [wanted, id = wanted] = choice.split(":");
  const inLanguage = (/** @type {string} */ code) => tracks.filter(({ language }) => language && primary(language) === primary(code));
  if (wanted === "on") return [...preferred.flatMap(inLanguage), ...tracks][0];
  const matching = [...inLanguage(wanted), ...tracks.filter(({ language }) => !language)];
  return matching.find((track) => track.id.toLowerCase() === id.toLowerCase()) ?? matching[0];
}

/**
 * What the menu calls each track.
 * @param {Pick<Track, "id" | "language">[]} tracks
 */
export function trackLabels(tracks) {
  const names = tracks.map(({ id, language }) => {
    if (!language) return id.startsWith("CC") ? id : "Captions";
    try {
      return new Intl.DisplayNames(["en"], { type: "language" }).of(language) ?? language;
    } catch {
      return language;
    }
  });
  return names.map((name, index) => {
    const number = names.slice(0, index + 1).filter((each) => each === name).length;
    return number > 1 ? `${name} ${number}` : name;
  });
}

/**
 * The remembered choice; with `choice`, from now on. A page in a frame may have no storage.
 * @param {string} [choice]
 */
function remembered(choice) {
  try {
    if (choice !== undefined) localStorage.setItem(CHOICE_KEY, choice);
    return localStorage.getItem(CHOICE_KEY) ?? "off";
  } catch {
    return choice ?? "off";
  }
}

export class Captions {
  element = html("div", { class: "captions" });
  button = html("button", { class: "cc", type: "button", title: "Captions (C)", "aria-label": "Captions", "aria-keyshortcuts": "c" });
  menu = html("select", { class: "language", "aria-label": "Language of the captions" });
  #video;
  /** It tells when a cue begins, and shows the cues where the browser plays the video outside the page. */
  #textTrack;
  /** @type {Track[]} */
  #tracks = [];
  #choice = remembered();
  /** What the button turns on. */
  #lastChoice = "on";
  /** The time of the last chunk with captions, or of the run's first chunk. @type {number | undefined} */
  #lastHeard;

  /** @param {HTMLVideoElement} video */
  constructor(video) {
    this.#video = video;
    instances.set(video, this);
    const textTrack = this.#textTrack = video.addTextTrack("captions", "Captions");
    textTrack.oncuechange = () => this.#drawText();
    for (const name of ["timeupdate", "seeked"]) video.addEventListener(name, () => this.#drawText());
    for (const name of ["webkitbeginfullscreen", "enterpictureinpicture"]) video.addEventListener(name, () => textTrack.mode = "showing");
    for (const name of ["webkitendfullscreen", "leavepictureinpicture"]) video.addEventListener(name, () => textTrack.mode = "hidden");
    video.addEventListener("resize", () => this.element.style.setProperty("--aspect", `${video.videoWidth / video.videoHeight || 1}`));
    this.button.onclick = () => this.toggle();
    this.menu.onchange = () => this.choose(remembered(this.menu.value));
    this.#draw();
  }

  /** @param {string} choice See `chooseTrack`. */
  choose(choice) {
    if (this.#choice !== "off") this.#lastChoice = this.#choice;
    this.#choice = choice;
    this.#draw();
  }

  toggle() {
    if (this.#tracks.length === 0) return;
    const isOffered = chooseTrack(this.#tracks, this.#lastChoice, []) !== undefined;
    this.choose(remembered(this.#chosen ? "off" : isOffered ? this.#lastChoice : "on"));
  }

  /** The video has another source, with times of its own. The menu stays if it `isSameStream`. */
  restart(isSameStream = true) {
    this.#tracks = isSameStream ? this.#tracks.map((track) => ({ ...track, cues: [] })) : [];
    this.#lastHeard = undefined;
    this.#draw();
  }

  /** @param {Pick<Chunk, "captions" | "mediaTime" | "isKeyframe">} chunk It has been given to the video. */
  take({ captions, mediaTime, isKeyframe }) {
    this.#lastHeard = captions ? mediaTime : this.#lastHeard ?? mediaTime;
    if (!captions && !(isKeyframe && this.#tracks.length > 0 && mediaTime - this.#lastHeard > ABSENCE_SECONDS)) return;
    const updated = (captions ?? []).map((track) => this.#merge(track, mediaTime));
    // A keyframe has all tracks.
    const kept = isKeyframe ? [] : this.#tracks.filter((track) => !updated.some(({ id }) => id === track.id));
    this.#tracks = [...kept, ...updated].sort((one, other) => one.id < other.id ? -1 : 1);
    this.#draw();
  }

  /**
   * @param {CaptionTrack} track
   * @param {number} mediaTime
   * @returns {Track}
   */
  #merge({ id, language, cues }, mediaTime) {
    const added = cues.map(({ offset, text }) => ({ time: mediaTime + offset / 1e6, text }));
    const known = this.#tracks.find((track) => track.id === id)?.cues ?? [];
    const earlier = known.filter(({ time }) => time < (added[0]?.time ?? Infinity) - TOLERANCE);
    const first = earlier.findLastIndex(({ time }) => time < Math.min(this.#video.currentTime, mediaTime) - KEPT_SECONDS);
    return { id, language, cues: [...earlier.slice(Math.max(first, 0)), ...added].slice(-CUE_LIMIT) };
  }

  get #chosen() {
    return chooseTrack(this.#tracks, this.#choice, navigator.languages);
  }

  #draw() {
    const tracks = this.#tracks, chosen = this.#chosen, labels = trackLabels(tracks);
    const value = (/** @type {Track} */ { id, language }) => `${language ?? "und"}:${id}`;
    const values = ["off", ...tracks.map(value)];
    this.button.hidden = tracks.length === 0;
    this.button.ariaPressed = `${Boolean(chosen)}`;
    this.menu.hidden = tracks.length < 2;
    // An open menu closes when its options are replaced, and loses its highlight when its value is set.
    if (values.join() !== [...this.menu.options].map((option) => option.value).join()) {
      this.menu.replaceChildren(...values.map((each, index) => new Option(labels[index - 1] ?? "Off", each)));
    }
    if (this.menu.value !== (chosen ? value(chosen) : "off")) this.menu.value = chosen ? value(chosen) : "off";
    this.element.lang = chosen?.language ?? "";
    this.#schedule(chosen?.cues ?? []);
    this.#drawText();
  }

  /** @param {Track["cues"]} cues */
  #schedule(cues) {
    const track = this.#textTrack;
    for (const cue of Array.from(track.cues ?? [])) track.removeCue(cue);
    cues.forEach(({ time, text }, index) => {
      const escaped = text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
      if (text) track.addCue(new VTTCue(time, cues[index + 1]?.time ?? time + 86_400, escaped));
    });
  }

  #drawText() {
    const position = this.#video.currentTime;
    const text = this.#chosen?.cues.findLast(({ time }) => time <= position + TOLERANCE)?.text ?? "";
    // Before its first picture, the video is at zero.
    if (!text || position === 0) return setText(this.element, "");
    if (this.element.textContent !== text) this.element.replaceChildren(html("span", {}, text));
  }
}
