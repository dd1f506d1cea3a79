import FreshetCoordinator
import FreshetCore
import FreshetWire

/// Translates between the office sweep and a ``SiteNode``. Both number pages from 1, in the order of their arrival.
struct OfficeGateway {
    private let node: SiteNode
    private var offers: [RenditionOffer] = []
    private var selections: [Int: PageSelection] = [:]
    /// The pages that have not parked their feeds.
    private var asking: Set<Int> = []
    /// What the sweep has been told.
    private var grants: [Int: FeedGrant] = [:]
    private var replayGrants: [Int: ReplayGrant?] = [:]
    private var renditions: [Int: [Rendition]] = [:]
    /// The pages whose connections update their status in this step.
    private var due: Set<Int> = []

    init(firstLink: Int) { node = SiteNode(firstLink: firstLink) }

    mutating func handle(_ event: JSONFields, at now: Instant) throws {
        func number(_ name: String) throws -> Int? {
            event.has(name) ? try event.integer(name, in: 0...Int.max) : nil
        }
        let page = try number("page") ?? 0
        switch try event.string("type") {
        case "start":
            self = OfficeGateway(firstLink: try number("firstLink") ?? 1)
            node.setLimit(bitsPerSecond: try number("limit"))
        case "status":
            offers = try event.objects("offers", countLimit: 8).map {
                RenditionOffer(
                    Rendition(try $0.string("name")) ?? .source,
                    kilobits: try $0.integer("rate", in: 0...Int.max))
            }
            due = Set(selections.keys)
        case "select":
            var selection = PageSelection()
            selection.transcoding = try event.boolean("plays", default: false) ? "off" : nil
            selection.wanted = Rendition(try event.string("wanted")) ?? .source
            selection.current = Rendition(try event.string("current", default: ""))
            selection.rate = try number("rate")
            selections[page] = selection
            due.insert(page)
        case "request":
            let request = FeedRequest(rawValue: try event.string("request")) ?? .start
            node.note(request, of: page)
            if request == .parked { asking.remove(page) } else { asking.insert(page) }
        case "sent":
            let due = Instant.zero + .microseconds(Int64(try number("due") ?? 0))
            node.noteSent(
                try number("size") ?? 0, total: try number("total") ?? 0, dueAt: due, to: page, at: now)
        case "replay":
            let lead = Nanoseconds.milliseconds(Int64(try number("lead") ?? 0))
            let demand = try number("rate").map { ReplayDemand(rate: $0, lead: lead) }
            node.noteReplay(demand, of: page, at: now)
            replayGrants[page] = demand.map { _ in replayGrants[page] ?? nil }
        case "remove":
            replayGrants[page] = nil
            node.remove(page, at: now)
            selections[page] = nil
            asking.remove(page)
        case let type:
            guard let request = try PeerRequest(type: type, event) else {
                throw JSONError("unknown type \(type)")
            }
            if case .share(let share) = request, selections[page] == nil {
                let address = PeerAddress(high: 0, low: 0, port: 0)
                selections[node.add(share, channel: 1, address: address, mayShare: true, at: now)] =
                    PageSelection()
            } else {
                node.handle(request, from: page, at: now)
            }
        }
    }

    /// A JSON list of what has changed, and of the messages to send.
    mutating func answer(at now: Instant) -> [UInt8] {
        var writer = JSONWriter()
        writer.list { writer in
            writeRenditions(into: &writer, at: now)
            for output in node.advance(to: now) {
                switch output {
                case .send(let message, let page):
                    writer.entry(for: page) { $0.object("message", message.write) }
                case .pad(let page, let byteCount):
                    writer.entry(for: page) { $0.member("padding", byteCount) }
                case .wake: break
                }
            }
            writeGrants(into: &writer, at: now)
            writeReplayGrants(into: &writer)
        }
        return writer.bytes
    }

    private mutating func writeRenditions(into writer: inout JSONWriter, at now: Instant) {
        for page in exchange(&due, with: []).sorted() {
            guard let selection = selections[page] else { continue }
            let rendition = node.select(selection, offers: offers, for: page, at: now)
            let shared = node.sharedRenditions(for: page)
            if renditions.updateValue([rendition] + shared, forKey: page) == [rendition] + shared { continue }
            writer.entry(for: page) { writer in
                writer.member("rendition", rendition.description)
                writer.member("shared", shared.map(\.description))
            }
        }
    }

    private mutating func writeReplayGrants(into writer: inout JSONWriter) {
        for page in replayGrants.keys.sorted() {
            let grant = node.replayGrant(of: page)
            guard replayGrants.updateValue(grant, forKey: page) != grant else { continue }
            switch grant {
            case .waiting: break
            case .refused: writer.entry(for: page) { $0.member("replay", "refused") }
            case .granted(let byteLimit): writer.entry(for: page) { $0.member("replay", byteLimit) }
            }
        }
    }

    private mutating func writeGrants(into writer: inout JSONWriter, at now: Instant) {
        for page in asking.union(grants.keys).filter({ node.grant(of: $0) != grants[$0] }).sorted() {
            grants[page] = selections[page] == nil ? nil : node.grant(of: page)
            writer.entry(for: page) { writer in
                guard let grant = grants[page] else { return writer.member("grant", false) }
                writer.object("grant") { writer in
                    if let age = grant.ageLimit { writer.member("ageLimit", age.count / 1000) }
                    if let limit = grant.byteLimit { writer.member("byteLimit", limit) }
                }
            }
        }
    }
}

extension JSONWriter {
    fileprivate mutating func entry(for page: Int, _ members: (inout JSONWriter) -> Void) {
        object { writer in
            writer.member("page", page)
            members(&writer)
        }
    }
}
