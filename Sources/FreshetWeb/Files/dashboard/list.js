// @ts-check
// The dashboard's list: the counts in the header, the search, and one page of the table.
import { messageOf, statusOf } from "./api.js";
import { byId, setAttribute, setChildren, setFacts, setNote } from "./elements.js";
import { bitRate, count, counted } from "./format.js";
import { html, setText } from "../player/page.js";
import { Pager } from "./pager.js";
import { Poller } from "./poller.js";
import { FIRST_QUERY, lastOffset, PAGE_SIZE, sortedBy } from "./query.js";
import { Table } from "./table.js";

/** @import { Fact } from "./elements.js" */
/** @import { Backend, Cluster, Overview } from "./model.js" */
/** @import { Query } from "./query.js" */

const FILTERS = ["trouble", "failed", "degraded", "waiting", "starting", "running", "idle", "ended", "stopping"];

export class List {
  table = new Table(byId("list"));
  #backend;
  #onAnswer;
  #query = FIRST_QUERY;
  #search = /** @type {HTMLInputElement} */ (byId("search"));
  #sorters = [...byId("channels").querySelectorAll("button[data-sort]")];
  #pager = new Pager(byId("pager"), PAGE_SIZE, (offset) => this.#ask({ ...this.#query, offset }));
  #poller = new Poller((isCurrent) => this.#update(isCurrent));
  /** The query of the rows that are shown. */
  #shown = FIRST_QUERY;

  /**
   * @param {Backend} backend
   * @param {(overview: Overview) => void} onAnswer
   */
  constructor(backend, onAnswer) {
    this.#backend = backend;
    this.#onAnswer = onAnswer;
    const search = this.#search;
    search.placeholder = search.ariaLabel = `Search ${backend.noun}s`;
    setText(byId("noun"), backend.noun);
    search.oninput = () => this.#ask({ ...this.#query, search: search.value.trim(), offset: 0 });
    search.onkeydown = (event) => this.#pressInSearch(event);
    for (const button of this.#sorters) {
      button.addEventListener("click", () => this.#ask(sortedBy(this.#query, button.getAttribute("data-sort") ?? "")));
    }
    byId("show-all").onclick = () => {
      search.value = "";
      search.focus();
      this.#ask({ ...this.#query, search: "", state: "", offset: 0 });
    };
    document.addEventListener("keydown", (event) => {
      const isTyping = event.target instanceof Element && event.target.closest("input, textarea, select, dialog");
      if (event.key !== "/" || event.ctrlKey || event.metaKey || isTyping) return;
      event.preventDefault();
      search.focus();
      search.select();
    });
  }

  refresh() {
    return this.#poller.refresh();
  }

  /** @param {Query} query */
  #ask(query) {
    this.#query = query;
    for (const button of this.#sorters) {
      const isUsed = button.getAttribute("data-sort") === query.sort, heading = button.closest("th");
      if (heading) setAttribute(heading, "aria-sort", isUsed ? `${query.order}ending` : undefined);
      else button.ariaPressed = `${isUsed}`;
    }
    this.refresh();
  }

  /** @param {KeyboardEvent} event */
  async #pressInSearch(event) {
    const { key } = event;
    if ((key !== "Enter" && key !== "ArrowDown") || event.isComposing) return;
    event.preventDefault();
    if (this.#shown !== this.#query) await this.refresh();
    const link = this.table.links.at(0);
    link?.focus();
    if (key === "Enter") link?.click();
  }

  /** @param {() => boolean} isCurrent */
  async #update(isCurrent) {
    const query = this.#query;
    let overview;
    try {
      overview = await this.#backend.overview(query);
    } catch (error) {
      if (!isCurrent()) return;
      const advice = statusOf(error) === 0 ? " The page keeps trying." : "";
      const warning = this.table.links.length > 0 ? " What is shown may be out of date." : "";
      if (statusOf(error) === 401) byId("use-token").hidden = false;
      return showFailure(messageOf(error) + warning + advice);
    }
    if (!isCurrent()) return;
    showFailure("");
    const last = lastOffset(overview.matched, PAGE_SIZE);
    if (query.offset > last) return this.#ask({ ...query, offset: last });
    this.#show(overview, query);
    this.#onAnswer(overview);
  }

  /**
   * @param {Overview} overview
   * @param {Query} query
   */
  #show(overview, query) {
    const { total, matched, unlisted = 0 } = overview, { noun } = this.#backend;
    this.#showCounts(overview, query.state);
    setText(byId("summary"), `${counted(overview.viewers, "viewer")} · ${bitRate(overview.bitRate)}`);
    this.table.show(overview.channels);
    if (query !== this.#shown) byId("rows").scrollTop = 0;
    this.#shown = query;
    this.#pager.show(query.offset, matched);
    byId("empty").hidden = matched > 0;
    byId("show-all").hidden = total === 0;
    setText(byId("empty").children[0], total === 0 ? `There are no ${noun}s.` : `No ${noun} matches.`);
    setNote(byId("unlisted"), unlisted ? `${count(unlisted)} more are imported, and listed while they are in use.` : "");
    showCluster(overview.cluster);
  }

  /**
   * @param {Overview} overview
   * @param {string} chosen
   */
  #showCounts({ total, counts }, chosen) {
    const states = ["", ...FILTERS.filter((state) => counts[state] > 0 || state === chosen || state === "trouble")];
    const make = (/** @type {string} */ state) => {
      const button = html("button", { type: "button", "data-filter": state }, html("strong"), " ", html("span"));
      button.onclick = () => this.#ask({ ...this.#query, state: state === this.#query.state ? "" : state, offset: 0 });
      return button;
    };
    setChildren(byId("counts"), states, (state) => state, make, (button, state) => {
      const number = state ? counts[state] ?? 0 : total, all = this.#backend.noun + (total === 1 ? "" : "s");
      setText(button.children[0], count(number));
      setText(button.children[1], state === "trouble" ? "in trouble" : state || all);
      setAttribute(button, "aria-pressed", `${state === chosen}`);
      button.classList.toggle("none", number === 0);
    });
  }
}

/** @param {string} sentence Empty when the server answers. */
function showFailure(sentence) {
  setNote(byId("trouble"), sentence);
  document.body.classList.toggle("stale", Boolean(sentence));
}

/** @param {Cluster | undefined} cluster */
function showCluster(cluster) {
  byId("cluster").hidden = !cluster;
  if (!cluster) return;
  /** @type {Fact[]} */
  const facts = cluster.coordinators.map(({ address, streams }) =>
    [address === cluster.coordinator ? `${address} (this one)` : address, streams.join(", ") || "–"]
  );
  setFacts(byId("coordinators"), [...facts, cluster.etcd ? ["etcd", "answers"] : ["etcd", "does not answer", "bad"]]);
}
