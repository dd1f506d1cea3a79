package import FreshetNet
package import FreshetWeb

extension HTTPAnswer {
    /// The built-in page, script or style at `path` of a server that shows `page`; `nil` when there is none.
    package static func file(_ path: String, of page: WebFile.Page) -> HTTPAnswer? {
        WebFile(path: path, page: page).map { file($0) }
    }

    /// A built-in page, script or style.
    package static func file(_ file: WebFile) -> HTTPAnswer {
        content(type: file.type, body: file.body).with(header: "content-security-policy", WebFile.policy)
    }
}
