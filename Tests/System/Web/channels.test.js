import { deepEqual, equal } from "node:assert/strict";
import { describeChannel } from "../../../Sources/FreshetWeb/Files/dashboard/channels.js";
import { forViewers } from "../../../Sources/FreshetWeb/Files/dashboard/links.js";

const CHANNEL = { name: "news", trouble: "", error: "", http: true, clients: 0, bytesOut: 0, statistics: {} };
const describe = (more) => describeChannel({ ...CHANNEL, ...more }, "https://example.com/tv/?token=secret#news");

Deno.test("links keep a proxy's path, and never have the page's token", () => {
  const files = ["", "stream.ts", "stream.mp4", "master.m3u8"];
  const { links } = describe({ renditions: [] });
  deepEqual(links.map(({ url }) => url), files.map((file) => `https://example.com/tv/news/${file}`));
  deepEqual(describe({ http: false, join: "freshet://a/b" }).links, [{ label: "Join URL", url: "freshet://a/b" }]);
});

Deno.test("tracks are listed with what is known of them", () => {
  const tracks = [{ pid: 256, codec: "h264", width: 1280, height: 720 }, { pid: 257 }];
  const detail = describe({ programs: [{ number: 1, tracks }] });
  deepEqual(detail.tracks, [["256", "1", "h264", "1280×720"], ["257", "1", "unknown", ""]]);
});

Deno.test("the entry that is playing is shown with its position", () => {
  const playing = (entry) => describe({ playing: entry }).facts.find(([name]) => name === "Playing")[1];
  const photo = { entry: "lobby/2.jpg", number: 2, count: 5, position: 3.9, length: 5400 };
  equal(playing(photo), "2.jpg (2 of 5), at 0:00:03 of 1:30:00");
  equal(playing({ entry: "http://a/b", number: 1, count: 1, position: 61 }), "http://a/b, at 0:01:01");
  equal(playing(undefined), undefined);
});

Deno.test("an error is shown once", () => {
  equal(describe({ trouble: "cannot open a.ts", error: "cannot open a.ts" }).trouble, "cannot open a.ts");
  equal(describe({ trouble: "no packets", error: "refused" }).trouble, "no packets\nrefused");
});

Deno.test("every link gets the address and the token of the viewers' link", () => {
  const page = new URL("https://tv.test/live/news/?token=v1.a");
  const urls = describe({ join: "freshet://a/b?pin=p&token=***" }).links.map((link) => forViewers(link, page).url);
  const served = ["", "stream.ts", "stream.mp4", "index.m3u8"].map((file) => `https://tv.test/live/news/${file}?token=v1.a`);
  deepEqual(urls, [...served, "freshet://a/b?pin=p&token=v1.a"]);
});
