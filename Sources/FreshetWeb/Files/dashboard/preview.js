// @ts-check
// The player in the dashboard's panel.
import { byId } from "./elements.js";
import { Player } from "../player/player.js";

/** @import { Detail } from "./model.js" */

export class Preview {
  #player = new Player(byId("screen"), { isPreview: true });
  /** @type {Detail | undefined} */
  #detail;
  /** The user has started this on-demand channel. Looking at the dashboard does not. */
  #isStarted = false;

  constructor() {
    byId("play").onclick = () => {
      this.#isStarted = true;
      this.#draw();
      byId("screen").focus();
    };
    document.addEventListener("visibilitychange", () => this.#draw());
  }

  /** @param {Detail} [detail] Without one, it stops. */
  show(detail) {
    this.#isStarted &&= detail?.name === this.#detail?.name;
    this.#detail = detail;
    this.#draw();
  }

  #draw() {
    const { name, isPlayable = false, isOnDemand = false } = this.#detail ?? {}, asks = isOnDemand && !this.#isStarted;
    // Somebody may listen to a hidden tab, or watch its picture in another window.
    const isUsed = !document.hidden || !byId("screen").querySelector("video")?.muted || document.pictureInPictureElement;
    byId("player").hidden = !isPlayable;
    byId("play").hidden = !asks;
    byId("screen").inert = asks;
    this.#player.open(isPlayable && !asks && isUsed ? `./${name}/` : undefined);
  }
}
