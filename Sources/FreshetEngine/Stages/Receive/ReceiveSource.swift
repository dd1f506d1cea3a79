internal import FreshetCore
internal import FreshetGateway
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// A stream that a receiving stage may take, with its parameters read.
enum ReceiveSource {
    /// At local addresses or in groups.
    case direct(ReceiveOptions)
    /// In a tree. The URL has the token.
    case tree(ControlURL, StageArguments)

    /// The tree at `url`. A token file is read now, since it may be a pipe.
    init(tree url: String, _ arguments: StageArguments) throws(StageError) {
        let given: ControlURL
        do { given = try ControlURL(url) } catch { throw .usage("\(error)") }
        _ = try MulticastOptions.use(arguments)
        self = .tree(try given.withToken(arguments), arguments)
    }

    /// The `fallback` of this source, which was read from `arguments`, with those of the other parameters that apply to it.
    func fallback(_ arguments: StageArguments, gives: PortKinds) throws(StageError) -> ReceiveSource? {
        let url = arguments.text("fallback")
        if url.isEmpty { return nil }
        guard let scheme = try URLParts(url).scheme, URLParts.Schemes.sequenced.contains(url) else {
            throw .usage("the fallback '\(url)' must begin with rtp://, rist:// or freshet://")
        }
        guard arguments.text("congestion") != "off" else {
            throw .usage("a fallback is used on congestion, so it cannot be given with congestion off")
        }
        guard gives.contains(.rtp) else {
            throw .usage("a fallback needs a source with RTP sequence numbers, and an output for its packets")
        }
        // Otherwise whoever can congest the link would choose what is played.
        if URLParts.hasSigner(arguments.text("url")), !URLParts.hasSigner(url) {
            throw .usage("the source has signer=, so the fallback '\(url)' needs one too")
        }
        let variant: any ReceiveVariant.Type =
            scheme == "freshet" ? TreeReceiveVariant.self : MulticastReceiveVariant.self
        let descriptor = variant.descriptor
        // These describe the first stream.
        let own = ["url", "group", "protocol", "source", "fallback", "standby", "token-file"]
        var texts = arguments.givenTexts.filter {
            descriptor.parameter($0.name) != nil && !own.contains($0.name)
        }
        var spelled = url
        if case .tree(let first, _) = self {
            // A tree has no such parameter to carry over, and stray packets must not take the fallback's place.
            if scheme != "freshet" { texts.append(("probation", "16")) }
            if var second = try? ControlURL(url), second.token.isEmpty, arguments.isGiven("token-file") {
                second.token = first.token
                spelled = second.description
            }
        }
        let derived = try StageArguments(descriptor: descriptor, texts: texts + [("url", spelled)])
        return try variant.source(derived.hosted(by: arguments.host))
    }

    /// What a ``Receiver`` needs to know of it.
    func stream() throws(StageError) -> ReceiverConfiguration.Stream {
        var stream = ReceiverConfiguration.Stream()
        switch self {
        case .direct(let options): stream.timeout = options.timeout
        case .tree(let url, let arguments):
            (stream.access, stream.authentication) = (url.access, try Authenticator.Configuration(url))
            stream.timeout = arguments.duration("timeout") ?? .zero
            let site = arguments.text("site")
            guard site.isEmpty || SiteTable.isName(site) else { throw .usage(SiteTable.nameRule) }
            stream.access?.site = site
        }
        return stream
    }
}
