// @ts-check
// Repeats an update while the page is visible.

const INTERVAL_MILLISECONDS = 1000;

/** @typedef {Pick<Document, "hidden" | "addEventListener">} Page */

export class Poller {
  #update;
  #page;
  #turn = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;

  /**
   * @param {(isCurrent: () => boolean) => Promise<void>} update It must drop an answer that is no longer current.
   * @param {Page} page
   */
  constructor(update, page = document) {
    this.#update = update;
    this.#page = page;
    page.addEventListener("visibilitychange", () => this.refresh());
  }

  /** Updates now, and then once a second. A slow update delays the next. */
  async refresh() {
    const turn = ++this.#turn, isCurrent = () => turn === this.#turn, start = performance.now();
    clearTimeout(this.#timer);
    if (this.#page.hidden) return;
    try {
      await this.#update(isCurrent);
    } finally {
      if (isCurrent()) this.#timer = setTimeout(() => this.refresh(), start + INTERVAL_MILLISECONDS - performance.now());
    }
  }
}
