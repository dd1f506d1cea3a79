// @ts-check
// Draws who feeds whom in one stripe of a relay tree. A dashed line is a parked parent.
import { bitRate } from "./format.js";
import { svg } from "../player/page.js";

/**
 * @typedef {object} Member
 * @property {number | string} member
 * @property {string} role
 * @property {string} address
 * @property {boolean} connected
 * @property {{ stripe: number, parent: number | string, depth?: number }[]} [places]
 * @property {number} [rate] In kbit/s.
 * @property {number} [lost]
 * @property {number} [repaired]
 * @property {string} [fed]
 * @property {boolean} [bridge]
 * @property {boolean} [starved]
 * @property {string} [explanation] Why it is starved.
 * @property {boolean} [congested]
 * @property {boolean} [damaged]
 * @property {boolean} [firstDamaged] Its stream is damaged, and its parent's is not.
 * @property {string} [rendition]
 * @property {string} [label] Of a page.
 */
/**
 * @typedef {object} Tree
 * @property {Member[]} [tree]
 * @property {{ rendition: string, tree: Member[], sites?: TreeSite[] }[]} [renditions]
 * @property {TreeSite[]} [sites]
 * @property {number} [stripes]
 * @property {string} [error]
 */
/** @typedef {{ name: string, members: number, copiesPercent: number, congested: boolean }} TreeSite */
/** @typedef {(member: Member) => Member | undefined} ParentOf */
/** @typedef {{ x: number, y: number }} Position */

const [WIDTH, HEIGHT, COLUMN, ROW] = [164, 38, 192, 46];
/** So many starved members are named for each cause. */
const NAMED_LIMIT = 5;
const MEMBER_LIMIT = 200;
/** @type {Record<string, string | undefined>} */
const PATHS = { tree: "parent", group: "multicast", island: "island" };

/** @param {Member} member */
const rateOf = ({ rate = 0 }) => bitRate(rate * 1000);

/** @param {Member} member */
function rank({ firstDamaged, starved, congested, damaged, places }) {
  return firstDamaged ? -3 : starved || congested ? -2 : damaged ? -1 : places?.[0]?.depth ?? 0;
}

/**
 * The members to draw: those in trouble with their ancestors, then the nearest to the source.
 * @param {Member[]} members
 * @param {ParentOf} parentOf
 */
export function choose(members, parentOf) {
  const chosen = new Set(members.filter((member) => member.role === "source"));
  for (const member of [...members].sort((a, b) => rank(a) - rank(b))) {
    if (chosen.size >= MEMBER_LIMIT) break;
    /** @type {Member | undefined} */
    let each = member;
    for (; each && !chosen.has(each); each = parentOf(each)) chosen.add(each);
  }
  return members.filter((member) => chosen.has(member));
}

/**
 * Gives each leaf a row, and centres each parent beside its children.
 * @param {Member[]} members
 * @param {ParentOf} parentOf
 */
function arrange(members, parentOf) {
  /** @type {Map<Member | undefined, Member[]>} */
  const children = new Map([undefined, ...members].map((member) => [member, []]));
  for (const member of members) children.get(parentOf(member))?.push(member);
  /** @type {Map<Member, Position>} */
  const places = new Map();
  let rowCount = 0;
  /** @type {(member: Member, column: number) => number} */
  const place = (member, column) => {
    const rows = (children.get(member) ?? []).map((child) => place(child, column + 1));
    const row = rows.length ? (rows[0] + rows[rows.length - 1]) / 2 : rowCount++;
    places.set(member, { x: 2 + column * COLUMN, y: 2 + row * ROW });
    return row;
  };
  // A member without a parent stands beside the source's children.
  const roots = (children.get(undefined) ?? []).sort((a, b) => Number(b.role === "source") - Number(a.role === "source"));
  for (const root of roots) place(root, root.role === "source" ? 0 : 1);
  return { places, rowCount };
}

/**
 * The second line of a member's box.
 * @param {Member} member
 */
export function describeMember(member) {
  const { role, label = "", starved, congested, fed = "tree", bridge, lost = 0 } = member;
  if (role === "page") return label.length > 24 ? `…${label.slice(-23)}` : label;
  const damage = member.damaged ? "damaged" : undefined;
  if (role === "source") return `${member.rendition ?? "source"} · ${damage ?? rateOf(member)}`;
  if (member.firstDamaged && !starved) return "DAMAGED FIRST";
  const state = starved ? "STARVED" : congested ? "congested" : damage ?? `by ${PATHS[fed] ?? PATHS.tree}`;
  return [state, bridge && "bridge", lost > 0 && `lost ${lost}`].filter(Boolean).join(" · ");
}

/**
 * A line for each cause of starvation, with the first few members that it affects.
 * @param {Member[]} members
 */
export function describeStarvation(members) {
  /** @type {Map<string, string[]>} */
  const byCause = new Map();
  for (const { explanation, address } of members) {
    if (!explanation) continue;
    if (!byCause.has(explanation)) byCause.set(explanation, []);
    byCause.get(explanation)?.push(address);
  }
  return [...byCause].map(([explanation, addresses]) => {
    const rest = addresses.length > NAMED_LIMIT ? ` and ${addresses.length - NAMED_LIMIT} more` : "";
    return `Nothing reaches ${addresses.slice(0, NAMED_LIMIT).join(", ")}${rest}: ${explanation}.`;
  }).join("\n");
}

/**
 * @param {Member} member
 * @param {Position} position
 * @param {Position | undefined} from Its parent's position.
 */
function drawMember(member, { x, y }, from) {
  const { role, starved, fed = "tree", connected, damaged, firstDamaged } = member;
  const path = role === "page" ? "page" : starved ? "starved" : fed in PATHS ? fed : "tree";
  const classes = [path, !connected && "away", damaged && "damaged", firstDamaged && "first-damaged"];
  const group = svg("g", { class: classes.filter(Boolean).join(" ") });
  if (from) {
    const [startX, startY, endY] = [from.x + WIDTH, from.y + HEIGHT / 2, y + HEIGHT / 2];
    const middle = (startX + x) / 2;
    group.append(svg("path", { d: `M${startX},${startY} C${middle},${startY} ${middle},${endY} ${x},${endY}` }));
  }
  const address = member.address.length > 22 ? `…${member.address.slice(-21)}` : member.address;
  group.append(
    svg("title", {}, member.role === "page" ? `${member.address}: ${member.label}`
      : `${member.role} ${member.member} at ${member.address}: ${rateOf(member)}, `
      + `lost ${member.lost}, repaired ${member.repaired}${member.connected ? "" : ", disconnected"}`),
    svg("rect", { x, y, width: WIDTH, height: HEIGHT, rx: 6 }),
    svg("text", { x: x + 8, y: y + 16 }, address),
    svg("text", { x: x + 8, y: y + 31 }, describeMember(member)));
  return group;
}

/**
 * The members of a stream, and those of its scaled renditions. A member has the same number in each tree.
 * @param {Tree} stream
 */
export function withRenditions({ tree = [], renditions = [] }) {
  return tree.concat(renditions.flatMap(({ rendition, tree }) =>
    tree.map((member) => ({
      ...member,
      rendition,
      member: `${member.member} of ${rendition}`,
      places: member.places?.map((place) => ({ ...place, parent: `${place.parent} of ${rendition}` })),
    }))
  ));
}

/**
 * Draws `stripe` of the tree of `all` members into `container`, and returns how many it has left out.
 * @param {HTMLElement} container
 * @param {Member[]} all
 * @param {number} stripe
 */
export function drawTree(container, all, stripe) {
  const byNumber = new Map(all.map((member) => [member.member, member]));
  /** @type {ParentOf} */
  const parentOf = (member) => byNumber.get(member.places?.find((place) => place.stripe === stripe)?.parent ?? "");
  const { places, rowCount } = arrange(choose(all, parentOf), parentOf);
  const width = Math.max(0, ...[...places.values()].map(({ x }) => x + WIDTH + 2));
  const drawn = [...places].map(([member, place]) => {
    const parent = parentOf(member);
    return drawMember(member, place, parent && places.get(parent));
  });
  container.replaceChildren(svg("svg", { width, height: rowCount * ROW, "aria-label": "Relay tree" }, ...drawn));
  return all.length - places.size;
}
