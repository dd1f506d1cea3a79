// @ts-check
// The viewer's page: at /NAME/ of a service, and at / of `freshet watch --out http://`.
import { Player } from "./player.js";

const onTitle = (/** @type {string} */ title) => document.title = title || "Live stream";
new Player(document.body, { onTitle }).open(location.origin + location.pathname.replace(/(\/index\.html|\/)?$/, "/"));
