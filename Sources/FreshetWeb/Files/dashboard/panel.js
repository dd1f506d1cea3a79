// @ts-check
// The panel of the selected channel or stream. It asks only for the sections that are in sight.
import { messageOf, request, statusOf } from "./api.js";
import { byId, setBadge, setChildren, setFacts, setNote, setTable } from "./elements.js";
import { Health } from "./health.js";
import { isOutdated, showLinks } from "./links.js";
import { html, setText } from "../player/page.js";
import { Plots } from "./plots.js";
import { Poller } from "./poller.js";
import { Preview } from "./preview.js";
import { ClipForm, showGaps, showSpans } from "./recording.js";
import { showAudience, showLog, showOutputs } from "./sections.js";
import { Viewers } from "./viewers.js";

/** @import { Point } from "./history.js" */
/** @import { ViewersLink } from "./links.js" */
/** @import { Backend, Detail } from "./model.js" */
/** @import { Span } from "./recording.js" */
/** @import { Audience, Line } from "./sections.js" */
/** @import { Tree } from "./tree.js" */

/** @param {string} id */
function isInSight(id) {
  const section = byId(id).getBoundingClientRect(), view = byId("sections").getBoundingClientRect();
  return section.height > 0 && section.bottom > view.top && section.top < view.bottom;
}

export class Panel {
  /** The selected name; empty without one. */
  name = "";
  /** What is shown. @type {Detail | undefined} */
  detail;
  #backend;
  #isAuthorized = false;
  #poller = new Poller((isCurrent) => this.#update(isCurrent));
  #preview = new Preview();
  #plots = new Plots(byId("plots"));
  #viewers = new Viewers(() => this.refresh());
  #health = new Health();
  #clipForm = new ClipForm();
  /** Each section is read once, also out of sight, to learn its size. @type {Set<string>} */
  #read = new Set();
  /** @type {ViewersLink | undefined} */
  #link;

  /** @param {Backend} backend */
  constructor(backend) {
    this.#backend = backend;
    byId("stripe").onchange = () => this.refresh();
    byId("fold").onclick = () => this.setFolded(byId("fold").ariaExpanded === "true");
  }

  refresh() {
    return this.#poller.refresh();
  }

  /** @param {boolean} isAuthorized */
  authorize(isAuthorized) {
    this.#isAuthorized = isAuthorized;
  }

  /**
   * In a narrow window, a folded panel shows only its heading.
   * @param {boolean} isFolded
   */
  setFolded(isFolded) {
    byId("fold").ariaExpanded = `${!isFolded}`;
    document.body.classList.toggle("folded", isFolded);
    this.refresh();
  }

  /**
   * @param {string} name
   * @param {Point[]} rates What the table has seen of it.
   */
  select(name, rates) {
    if (name === this.name) return;
    this.name = name;
    this.#plots.reset(rates);
    this.#health = new Health();
    // The former channel stays until the answer comes, so that the panel does not flicker, but takes no commands.
    this.detail = undefined;
    byId("sections").inert = true;
    if (!name) this.#showNothing("");
    this.refresh();
  }

  /** @param {() => boolean} isCurrent */
  async #update(isCurrent) {
    byId("detail").hidden = !this.name;
    if (!this.name) return;
    let detail;
    try {
      detail = await this.#backend.detail(this.name);
    } catch (error) {
      // The list says when the server is away.
      if (isCurrent() && (statusOf(error) !== 0 || !this.detail)) this.#showNothing(messageOf(error));
      return;
    }
    if (!isCurrent()) return;
    this.#show(detail);
    const failure = await this.#readSections(detail, isCurrent)
      .then(() => "", (error) => statusOf(error) ? messageOf(error) : "");
    if (!isCurrent()) return;
    setNote(byId("section-error"), failure);
    showContents();
  }

  /** @param {string} reason */
  #showNothing(reason) {
    this.detail = undefined;
    this.#preview.show();
    setText(byId("title"), this.name);
    setNote(byId("error"), reason);
    for (const id of ["state", "actions", "contents", "sections"]) byId(id).hidden = true;
  }

  /** @param {Detail} detail */
  #show(detail) {
    for (const id of ["state", "contents", "sections"]) byId(id).hidden = false;
    if (!this.detail) this.#clearSections();
    this.detail = detail;
    setText(byId("title"), detail.title);
    setBadge(byId("state"), detail.state, detail.trouble);
    setNote(byId("error"), detail.trouble);
    byId("actions").hidden = !this.#isAuthorized;
    byId("edit").hidden = byId("remove").hidden = !detail.isEditable;
    this.#preview.show(byId("sections").offsetParent ? detail : undefined);
    this.#plots.add(detail.totals, detail.isPlayable ? detail.viewerCount : undefined);
    setFacts(byId("facts"), detail.facts);
    setTable(byId("tracks"), detail.tracks ?? []);
    setTable(byId("renditions"), detail.renditions ?? []);
    byId("health").hidden = !detail.health;
    setFacts(byId("indicators"), this.#health.describe(detail.health ?? {}, performance.now() / 1000));
    showOutputs(detail.outputs ?? []);
    showGaps(detail.gaps);
    showLinks(detail.links ?? [], detail.isClosed ?? false, this.#link);
    const following = byId(detail.hasPeers ? "live" : "tree-sites");
    if (byId("sites").nextElementSibling !== following) following.before(byId("sites"));
  }

  #clearSections() {
    this.#read.clear();
    this.#link = undefined;
    this.#viewers.reset();
    this.#clipForm.reset();
    showAudience(undefined, undefined, 0);
    byId("log").hidden = byId("recording").hidden = true;
    byId("sections").inert = false;
    byId("sections").scrollTop = 0;
  }

  /**
   * @param {Detail} detail
   * @param {() => boolean} isCurrent
   */
  async #readSections({ name, paths, viewerCount, totals, links = [], isClosed = false }, isCurrent) {
    const { log, viewers, tree, sites, link, spans } = paths;
    if (!byId("sections").offsetParent) return;
    /** @type {(id: string, isWanted: unknown, read: () => Promise<void>) => Promise<void>} */
    const section = async (id, isWanted, read) => {
      if (!isWanted && this.#read.has(id)) return;
      await read();
      if (isCurrent()) this.#read.add(id);
    };
    const readLog = async (/** @type {string} */ path) => {
      /** @type {{ lines: Line[] }} */
      const { lines } = await request(path);
      if (isCurrent()) showLog(lines);
    };
    const readLink = async (/** @type {string} */ path) => {
      /** @type {ViewersLink} */
      const made = await request(path);
      if (isCurrent()) showLinks(links, isClosed, this.#link = made);
    };
    const readSpans = async () => {
      /** @type {{ spans: Span[] }} */
      const recorded = spans ? await request(spans) : { spans: [] };
      if (!isCurrent()) return;
      const page = new URL(`./${name}/`, location.href), linkPath = this.#isAuthorized ? link : undefined;
      showSpans(recorded.spans, page, linkPath);
      if (spans) await this.#clipForm.show(recorded.spans, { page, spansPath: spans, linkPath });
    };
    const readAudience = async () => {
      /** @type {[Tree | undefined, Audience | undefined]} */
      const [members, audience] = await Promise.all([
        tree ? /** @type {Promise<Tree>} */ (request(tree)).catch((error) => ({ error: messageOf(error) })) : undefined,
        sites ? /** @type {Promise<Audience>} */ (request(sites)) : undefined,
      ]);
      if (isCurrent()) showAudience(members, audience, totals.rate / 1000);
    };
    // A section that is hidden appears with the tree, or with the first page.
    const mayAppear = byId("tree").hidden ? tree || viewerCount : false;
    const listsViewers = viewers && this.#isAuthorized;
    if (!listsViewers) this.#viewers.reset();
    await Promise.all([
      link && this.#isAuthorized && section("links", isOutdated(this.#link, isClosed), () => readLink(link)),
      section("recording", byId("recording").hidden || isInSight("recording"), readSpans),
      log && section("log", isInSight("log"), () => readLog(log)),
      section("tree", ["tree", "sites", "tree-sites"].some(isInSight) || mayAppear, readAudience),
      listsViewers && section("viewers", isInSight("viewers"), () => this.#viewers.load(viewers, isCurrent)),
    ]);
  }
}

/** Shows a button for each section, which scrolls to it. */
function showContents() {
  const sections = [...byId("sections").querySelectorAll("section")].filter((each) => each.dataset.label && !each.hidden);
  const make = (/** @type {HTMLElement} */ section) => {
    const button = html("button", { type: "button" }, section.dataset.label ?? "");
    button.onclick = () => {
      section.focus({ preventScroll: true });
      byId("sections").scrollTop = section.offsetTop;
    };
    return button;
  };
  setChildren(byId("contents"), sections, ({ id }) => id, make, () => {});
}
