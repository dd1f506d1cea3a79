import { deepEqual } from "node:assert/strict";
import { isLoginRequest } from "../../../Sources/FreshetWeb/Files/player/feed.js";

const response = (status, type, more) => new Response("", { status, headers: { "content-type": type, ...more } });

Deno.test("a proxy's request for a login differs from the gateway's refusals and from an outage", () => {
  const logins = [
    response(401, "text/html"), response(401, "text/plain"), response(403, "application/json"), response(200, "text/html"),
    { type: "opaqueredirect", status: 0, headers: new Headers() },
  ];
  const others = [
    response(401, "text/plain", { "www-authenticate": "Bearer" }), response(502, "text/html"),
    response(200, "application/json"),
  ];
  deepEqual([...logins, ...others].map(isLoginRequest), [...logins.map(() => true), ...others.map(() => false)]);
});
