// @ts-check
// A channel's viewers, each with a button that disconnects it.
import { messageOf, request, statusOf } from "./api.js";
import { byId, setCells, setChildren, setNote } from "./elements.js";
import { localTime, size } from "./format.js";
import { html } from "../player/page.js";
import { Pager } from "./pager.js";
import { lastOffset } from "./query.js";

/** @typedef {{ id: number, kind: string, address: string, since: string, bytes: number }} Viewer */

const PAGE_SIZE = 10;
/** @type {Record<string, string | undefined>} */
const KINDS = { ts: "MPEG-TS", mp4: "MP4", page: "page", srt: "SRT" };

export class Viewers {
  #offset = 0;
  #refresh;
  #pager = new Pager(byId("viewer-pager"), PAGE_SIZE, (offset) => this.#turn(offset));

  /** @param {() => void} refresh Has `load` called at once. */
  constructor(refresh) {
    this.#refresh = refresh;
  }

  reset() {
    this.#offset = 0;
    byId("viewers").hidden = true;
    byId("viewer-rows").replaceChildren();
    setNote(byId("viewer-error"), "");
  }

  /**
   * @param {string} path
   * @param {() => boolean} isCurrent
   */
  async load(path, isCurrent) {
    /** @type {{ total: number, viewers: Viewer[] }} */
    const { total, viewers } = await request(`${path}?offset=${this.#offset}&limit=${PAGE_SIZE}`);
    if (!isCurrent()) return;
    if (this.#offset > lastOffset(total, PAGE_SIZE)) return this.#turn(lastOffset(total, PAGE_SIZE));
    byId("viewers").hidden = false;
    this.#pager.show(this.#offset, total);
    const make = (/** @type {Viewer} */ { id }) => this.#newRow(`${path}/${id}`);
    setChildren(byId("viewer-rows"), viewers, ({ id }) => `${id}`, make, (row, viewer) => {
      setCells(row, [viewer.address, KINDS[viewer.kind] ?? viewer.kind, localTime(viewer.since), size(viewer.bytes)]);
    });
    byId("viewer-table").hidden = total === 0;
    byId("no-viewers").hidden = total > 0;
  }

  /** @param {number} offset */
  #turn(offset) {
    this.#offset = offset;
    this.#refresh();
  }

  /** @param {string} path */
  #newRow(path) {
    const button = html("button", { type: "button" }, "Disconnect");
    button.onclick = async () => {
      // A viewer that has left already is no failure.
      const failure = await request(path, { method: "DELETE" })
        .then(() => "", (error) => statusOf(error) === 404 ? "" : messageOf(error));
      setNote(byId("viewer-error"), failure);
      this.#refresh();
    };
    const cells = ["address", "", "optional", "number"].map((name) => html("td", { class: name }));
    return html("tr", {}, ...cells, html("td", { class: "number" }, button));
  }
}
