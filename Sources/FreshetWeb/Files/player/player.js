// @ts-check
// The player of the viewer's page and of the dashboard's preview.
import { Controls } from "./controls.js";
import { parseQuality } from "./quality.js";
import { Session } from "./session.js";
import { parseMoment } from "./spans.js";
import { parseDelay } from "./target.js";

export class Player {
  #controls;
  #isPreview;
  /** @type {string | undefined} */
  #folder;
  /** @type {Session | undefined} */
  #session;

  /**
   * A player in `element`. It takes `token`, `delay`, `quality`, `captions` and `at` from the page's own query.
   * @param {HTMLElement} element
   * @param {{ isPreview?: boolean, onTitle?: (title: string) => void }} options A preview is muted, and has no peers.
   */
  constructor(element, { isPreview = false, onTitle } = {}) {
    this.#controls = new Controls(element, onTitle);
    this.#controls.video.muted = this.#isPreview = isPreview;
  }

  /**
   * Plays the channel whose files are in `folder`, a URL that ends with a slash; without one, stops.
   * @param {string} [folder]
   */
  open(folder) {
    if (folder === this.#folder) return;
    this.#session?.close();
    [this.#folder, this.#session] = [folder, undefined];
    this.#controls.show({});
    this.#controls.captions.restart(false);
    if (folder === undefined) return;
    const query = new URLSearchParams(location.search.replaceAll("+", "%2B"));
    const token = query.get("token"), captions = query.get("captions");
    if (captions !== null) this.#controls.captions.choose(captions.toLowerCase() || "on");
    const name = folder.split("/").at(-2), search = token ? `?token=${encodeURIComponent(token)}` : "";
    const url = (/** @type {string} */ file, gateway = "") =>
      new URL((gateway ? `${gateway}${name}/` : folder) + file + search, location.href).href;
    try {
      const delay = parseDelay(query.get("delay")), quality = parseQuality(query.get("quality"));
      const time = this.#isPreview ? undefined : parseMoment(query.get("at"));
      this.#session = new Session(this.#controls, url, { delay, quality, time, isPreview: this.#isPreview });
    } catch (error) {
      this.#controls.show({ sentence: /** @type {Error} */ (error).message });
    }
  }
}
