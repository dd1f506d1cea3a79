// What the pages share. Text from the server only ever becomes text nodes.

export const byId = (id) => document.getElementById(id);

/** An SVG element with these attributes and children. */
export function svg(name, attributes = {}, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  element.append(...children);
  return element;
}

/** Changes the text only when it differs, so that a selection stays and screen readers do not repeat it. */
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/** Fills a description list with [term, value] pairs, leaving out those without a value. */
export function setRows(list, pairs) {
  const cells = pairs.filter(([, value]) => value !== undefined && value !== "").flat();
  while (list.children.length > cells.length) list.lastElementChild.remove();
  cells.forEach((text, index) => {
    const cell = list.children[index] ?? list.appendChild(document.createElement(index % 2 ? "dd" : "dt"));
    setText(cell, String(text));
  });
}

export const megabits = (bits) => `${(bits / 1e6).toFixed(2)} Mbit/s`;

export const absolute = (path) => new URL(path, location.href).href;

function authorization() {
  const token = new URLSearchParams(location.search.replaceAll("+", "%2B")).get("token");
  return token ? { authorization: `Bearer ${String.fromCharCode(...new TextEncoder().encode(token))}` } : {};
}

/** The JSON at `path`. The page's own ?token= is the bearer token. Throws an Error whose message is a sentence. */
export async function getJSON(path) {
  let response, body;
  try {
    response = await fetch(path, { headers: authorization(), cache: "no-store", signal: AbortSignal.timeout(5000) });
    body = await response.json();
  } catch {
    if (!response || response.ok) throw new Error("The server is not responding.");
  }
  if (!response.ok) throw new Error(`The server answers ${response.status}: ${body?.error ?? response.statusText}`);
  return body;
}

/** Calls `update` once a second, and never twice at once. */
export async function poll(update) {
  for (;;) {
    const pause = new Promise((resume) => setTimeout(resume, 1000));
    await update();
    await pause;
  }
}
