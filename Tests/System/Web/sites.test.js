import { deepEqual } from "node:assert/strict";
import { describeSite, describeTreeSites, withPages } from "../../../Sources/FreshetWeb/Files/dashboard/sites.js";

Deno.test("a site's row has its share, and why pages take their own copy", () => {
  const site = { name: "berlin", viewers: 9, gatewayBytes: 250, peerBytes: 749, localBytes: 0, stalls: 2, forgeries: 0 };
  deepEqual(
    describeSite({ ...site, states: { peer: 6, gateway: 1, insecure: 2 }, fallbacks: 9, delayMilliseconds: 410 }),
    ["berlin", "9", "74 %", "410 ms", "2", "9 cannot use the site's gateway; 2 loaded without HTTPS"],
  );
});

Deno.test("pages hang below the tree's source, or below the gateway", () => {
  const pages = [{ id: 1, site: "a", state: "gateway" }, { id: 2, site: "a", state: "peer", parent: 1 }];
  const parents = (members) => withPages(members, pages, 1, 0).map(({ places }) => places?.[0].parent);
  deepEqual(parents([{ member: 5, role: "source" }]), [undefined, 5, "page 1"]);
  deepEqual(parents([]), [undefined, "gateway", "page 1"]);
});

Deno.test("a tree's site has a row for each rendition that enters it", () => {
  const site = { name: "oslo", members: 5, copiesPercent: 133, congested: true };
  const scaled = { rendition: "360p", tree: [], sites: [{ ...site, members: 2, copiesPercent: 100, congested: false }] };
  deepEqual(describeTreeSites({ sites: [site], renditions: [scaled] }), [
    ["oslo", "5", "1.3", "its uplink is congested"],
    ["oslo (360p)", "2", "1.0", ""],
  ]);
  deepEqual(describeTreeSites({}), []);
});
