/// One of the pages, scripts and styles in `Files`, which are built into the program. They load nothing from elsewhere.
package struct WebFile: Sendable {
    /// What `/` shows.
    package enum Page: String, Sendable {
        /// The dashboard of a service's channels.
        case channels
        /// The dashboard of a coordinator's streams.
        case streams
        /// The viewer's page.
        case watch
    }

    /// Its media type.
    package let type: String
    /// Its bytes.
    package let body: [UInt8]
    /// The same, compressed by gzip.
    package private(set) var gzipBody: [UInt8]?
    /// True when its path changes with its content, so that browsers may keep it.
    package private(set) var isImmutable = false

    /// The `Content-Security-Policy` to send with it: a page runs its own server's scripts and no others.
    package static let policy =
        "default-src 'self'; img-src 'self' data:; media-src 'self' blob:; base-uri 'none'; form-action 'none'"

    /// The file at `path` of a server that shows `page`; `nil` when there is none.
    package init?(path: String, page: Page) {
        if path.hasPrefix("/assets/"), path.hasSuffix(".js") || path.hasSuffix(".css") {
            let name = String(path.dropFirst("/assets/".count))
            let isStyle = name.hasSuffix(".css")
            type = "text/\(isStyle ? "css" : "javascript"); charset=utf-8"
            if name.hasPrefix("viewer-") {
                body = isStyle ? ViewerBundle.style : ViewerBundle.script
                gzipBody = isStyle ? ViewerBundle.styleGzip : ViewerBundle.scriptGzip
                // A page from just before an upgrade gets the present version, and must not keep that under its name.
                isImmutable = name.hasPrefix("viewer-\(ViewerBundle.version).")
                return
            }
            guard let asset = PackageResources.byName[name] else { return nil }
            body = asset
            return
        }
        guard path == "/" || path == "/index.html" else { return nil }
        self =
            page == .watch
            ? .viewer(root: "") : WebFile(page: PackageResources.dashboard_html, filling: page.rawValue)
    }

    /// The viewer's page, for a path from which `root` leads to `/`.
    package static func viewer(root: String) -> WebFile {
        WebFile(page: PackageResources.watch_html, filling: "\(root)assets/viewer-\(ViewerBundle.version)")
    }

    /// A page that says `sentence` in place of the viewer's page. That is HTML, and must not come from a user.
    package static func refusal(_ sentence: String) -> WebFile {
        let page =
            #"<!DOCTYPE html><html lang="en"><meta name="viewport" content="width=device-width">"#
            + #"<meta name="color-scheme" content="dark"><title>Live stream</title><h2>$.</h2>"# + "\n"
        return WebFile(
            page: Array(page.utf8), filling: sentence.prefix(1).uppercased() + sentence.dropFirst())
    }

    /// `page` with `text` for each `$`.
    private init(page: [UInt8], filling text: String) {
        type = "text/html; charset=utf-8"
        body = Array(page.split(separator: UInt8(ascii: "$")).joined(separator: text.utf8))
    }
}
