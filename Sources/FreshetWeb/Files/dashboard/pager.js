// @ts-check
// The buttons that turn the pages of a table.
import { html, setText } from "../player/page.js";
import { describePage } from "./query.js";

export class Pager {
  #element;
  #pageSize;
  #label = html("span");
  #previous = html("button", { type: "button", "aria-label": "Previous page" }, "‹");
  #next = html("button", { type: "button", "aria-label": "Next page" }, "›");
  #offset = 0;

  /**
   * @param {HTMLElement} element
   * @param {number} pageSize
   * @param {(offset: number) => void} onTurn
   */
  constructor(element, pageSize, onTurn) {
    this.#element = element;
    this.#pageSize = pageSize;
    element.append(this.#label, this.#previous, this.#next);
    // A button that is disabled would lose the focus.
    this.#previous.onclick = () => this.#previous.ariaDisabled === "true" || onTurn(this.#offset - pageSize);
    this.#next.onclick = () => this.#next.ariaDisabled === "true" || onTurn(this.#offset + pageSize);
  }

  /**
   * @param {number} offset
   * @param {number} total
   */
  show(offset, total) {
    this.#offset = offset;
    this.#element.hidden = total <= this.#pageSize;
    setText(this.#label, describePage(offset, total, this.#pageSize));
    this.#previous.ariaDisabled = `${offset === 0}`;
    this.#next.ariaDisabled = `${offset + this.#pageSize >= total}`;
  }
}
