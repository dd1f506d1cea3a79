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

    /// The `Content-Security-Policy` to send with it: a page runs its own server's scripts and no others.
    package static let policy =
        "default-src 'self'; img-src 'self' data:; media-src 'self' blob:; base-uri 'none'; form-action 'none'"

    /// The script or style at `path`.
    private static func asset(at path: String) -> [UInt8]? {
        let folder = "/assets/"
        guard path.hasPrefix(folder), path.hasSuffix(".js") || path.hasSuffix(".css") else { return nil }
        return PackageResources.byName[String(path.dropFirst(folder.count))]
    }

    /// The file at `path` of a server that shows `page`; `nil` when there is none.
    package init?(path: String, page: Page) {
        if let asset = WebFile.asset(at: path) {
            type = "text/\(path.hasSuffix(".css") ? "css" : "javascript"); charset=utf-8"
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
        WebFile(page: PackageResources.watch_html, filling: root)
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
