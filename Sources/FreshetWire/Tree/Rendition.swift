/// Which video of a stream: the source's own, or a scaled copy, named by its height. A better one is greater.
package struct Rendition: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The untouched stream.
    package static let source = Rendition(lineCount: .max)
    /// The most scaled copies of one stream.
    package static let countLimit = 6
    /// The heights that a scaled copy may have, if they are even.
    package static let heights = 16...4320

    private let lineCount: Int

    private init(lineCount: Int) { self.lineCount = lineCount }

    /// The scaled copy of this `height`; `nil` if there can be none.
    package init?(height: Int) {
        guard Rendition.heights.contains(height), height % 2 == 0 else { return nil }
        lineCount = height
    }

    /// Reads `source`, or a name such as `720p`.
    package init?(_ name: some StringProtocol) {
        let found =
            name == "source" ? Rendition.source : Int(name.dropLast()).flatMap(Rendition.init(height:))
        guard let found, found.description == name else { return nil }
        self = found
    }

    /// The picture's height; `nil` for the source.
    package var height: Int? { self == .source ? nil : lineCount }

    /// Its name.
    package var description: String { height.map { "\($0)p" } ?? "source" }

    /// Orders by quality.
    package static func < (first: Rendition, second: Rendition) -> Bool { first.lineCount < second.lineCount }

    /// The name of its tree at the coordinator of `stream`. No stream's own name has a slash.
    package func tree(of stream: String) -> String { self == .source ? stream : "\(stream)/\(self)" }

    /// The stream and the rendition that the tree called `name` carries.
    package static func split(tree name: String) -> (stream: String, rendition: Rendition) {
        guard let slash = name.lastIndex(of: "/"), let scaled = Rendition(name[slash...].dropFirst()),
            scaled != .source, !name[..<slash].contains("/")
        else { return (name, .source) }
        return (String(name[..<slash]), scaled)
    }
}

/// A rendition that is being sent. `renditions` of `welcome` and `stream-state` lists them, the best first.
package struct RenditionOffer: Equatable, Sendable {
    /// Which one.
    package var rendition: Rendition
    /// Its mean bit rate, in kilobits a second; 0 until that is known.
    package var kilobits: Int
    /// Another member of the same site receives it well.
    package var isInSite = false

    /// An offer of `rendition`.
    package init(_ rendition: Rendition, kilobits: Int) {
        (self.rendition, self.kilobits) = (rendition, kilobits)
    }

    /// The offers in `fields`. One whose name is not understood is left out.
    static func list(_ fields: JSONFields) throws(JSONError) -> [RenditionOffer] {
        var offers: [RenditionOffer] = []
        for entry in try fields.objects("renditions", countLimit: 32) {
            guard let rendition = Rendition(try entry.string("name")) else { continue }
            let kilobits = try entry.integer("rate", in: 0...100_000_000, default: 0)
            var offer = RenditionOffer(rendition, kilobits: kilobits)
            offer.isInSite = try entry.boolean("inSite", default: false)
            offers.append(offer)
        }
        return offers.sorted { $0.rendition > $1.rendition }
    }

    /// Writes the member `renditions`, unless `offers` is empty.
    package static func write(_ offers: [RenditionOffer], into writer: inout JSONWriter) {
        if offers.isEmpty { return }
        writer.array("renditions") { writer in
            for offer in offers {
                writer.object { writer in
                    writer.member("name", offer.rendition.description)
                    writer.member("rate", offer.kilobits)
                    if offer.isInSite { writer.member("inSite", true) }
                }
            }
        }
    }
}
