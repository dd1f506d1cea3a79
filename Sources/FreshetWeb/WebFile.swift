/// One of the pages, scripts and styles in `Files`, which are built into the program. They load nothing from elsewhere.
package struct WebFile: Sendable {
    /// What `/` shows.
    package enum Page: String, Sendable {
        /// The dashboard of a service's channels.
        case channels
        /// The dashboard of a coordinator's streams.
        case streams
        /// One player.
        case watch
    }

    /// Its media type.
    package let type: String
    /// Its bytes.
    package let body: [UInt8]

    /// The `Content-Security-Policy` to send with it: a page runs its own server's scripts and no others.
    package static let policy =
        "default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'"

    private static let assets = [
        "/assets/style.css": PackageResources.style_css, "/assets/page.js": PackageResources.page_js,
        "/assets/player.js": PackageResources.player_js, "/assets/plots.js": PackageResources.plots_js,
        "/assets/tree.js": PackageResources.tree_js, "/assets/watch.js": PackageResources.watch_js,
        "/assets/dashboard.js": PackageResources.dashboard_js,
    ]

    /// The file at `path` of a server that shows `page`; `nil` when there is none.
    package init?(path: String, page: Page) {
        if let asset = WebFile.assets[path] {
            type = "text/\(path.hasSuffix(".css") ? "css" : "javascript"); charset=utf-8"
            body = asset
            return
        }
        guard path == "/" || path == "/index.html" else { return nil }
        type = "text/html; charset=utf-8"
        if page == .watch {
            body = PackageResources.watch_html
        } else {
            // The one `$` of the page stands for the list that it shows.
            body = Array(
                PackageResources.dashboard_html.split(separator: UInt8(ascii: "$")).joined(
                    separator: page.rawValue.utf8))
        }
    }
}
