import { deepEqual, equal } from "node:assert/strict";
import { describeChannel } from "../../../Sources/FreshetWeb/Files/dashboard/channels.js";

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

Deno.test("an error is shown once", () => {
  equal(describe({ trouble: "cannot open a.ts", error: "cannot open a.ts" }).trouble, "cannot open a.ts");
  equal(describe({ trouble: "no packets", error: "refused" }).trouble, "no packets\nrefused");
});
