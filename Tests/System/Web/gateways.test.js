// The choice between two gateways, with sockets and a clock that the test drives.
import { deepEqual } from "node:assert/strict";
import { Gateways } from "../../../Sources/FreshetWeb/Files/player/gateways.js";

const STATUSES = { refused: { type: "status", state: "unavailable", refused: true } };

/** Calls `test` with a page whose first gateway is live and names `local` as the site's. */
function withPage(local, test) {
  const sockets = {}, timers = [], used = [], { WebSocket, setInterval } = globalThis;
  let time = 0;
  performance.now = () => time;
  globalThis.setInterval = (action, interval) => void (interval === 500 && timers.push(action));
  globalThis.WebSocket = class {
    constructor(url) {
      if (url.startsWith("ws:")) throw new DOMException("insecure", "SecurityError");
      sockets[new URL(url).host] = this;
    }
    send() {}
    close() {}
  };
  const say = (host, message) => sockets[host].onmessage({ data: JSON.stringify(message) });
  const ignore = () => {}, connected = () => used.push(`${new URL(gateways.active.url).host} at ${time / 1000}`);
  const listener = { connected, disconnected: ignore, site: ignore, status: ignore };
  const gateways = new Gateways((base = "https://first/") => base, listener);
  try {
    say("first", { type: "site", gateway: local });
    say("first", { type: "status", state: "live" });
    const status = (host, state) =>
      state === "closed"
        ? sockets[host].onclose(sockets[host].onopen())
        : say(host, STATUSES[state] ?? { type: "status", state });
    test(status, (seconds) => {
      for (const end = time + seconds * 1000; time < end;) for (const action of (time += 500, timers)) action();
    });
    return used;
  } finally {
    gateways.close();
    delete performance.now;
    Object.assign(globalThis, { WebSocket, setInterval });
  }
}

Deno.test("a page leaves its site's gateway while that has no stream, and returns", () => {
  for (const trouble of ["away", "unavailable"]) {
    const used = withPage("https://local/", (status, pass) => {
      for (const state of ["live", trouble, "live"]) pass(10, status("local", state));
    });
    deepEqual(used, ["local at 0", "first at 14", "local at 25.5"]);
  }
});

Deno.test("it does not return to one that has refused to transcode", () => {
  const used = withPage("https://local/", (status, pass) => {
    for (const state of ["live", "refused", "live"]) pass(10, status("local", state));
  });
  deepEqual(used, ["local at 0", "first at 10"]);
});

Deno.test("it learns of the end from the first gateway", () => {
  const used = withPage("https://local/", (status, pass) => {
    status("local", "live");
    status("first", "ended");
    pass(10, status("local", "away"));
  });
  deepEqual(used, ["local at 0", "first at 4"]);
});

Deno.test("it plays when the browser forbids the site's gateway", () => {
  deepEqual(withPage("http://local/", (_, pass) => pass(10)), ["first at 4"]);
});

Deno.test("it does not wait for a gateway that has closed its connection", () => {
  deepEqual(withPage("https://local/", (status) => status("local", "closed")), ["first at 0"]);
});
