internal import FreshetCore
internal import FreshetNet

/// `udp-send`: to any number of addresses: unicast, broadcast, groups; see ``SendStage``.
struct UDPSendVariant: SendVariant {
    private static let destinationLimit = 4096

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "udp-send", summary: "sends to one or more unicast, broadcast or multicast addresses",
            takes: [.rtp, .transportStream], gives: .none,
            parameters: [
                StageParameter(
                    "to", .text, default: nil,
                    "rtp://ADDRESS:PORT or udp://ADDRESS:PORT; several joined by commas")
            ] + SendParameters.all,
            example:
                "demux input=media/clip.ts ! packetize ! pace ! udp-send to=rtp://192.0.2.7:5004,udp://192.0.2.8:5000"
        )
        .declaring(.networkOutput)
        .declaring(.destination, for: "to")
        .with([.sendsDatagrams, .hasURLList, .countsBytes], rules: StageRules(outputName: .scheme))
    }

    static func requests(_ arguments: StageArguments) throws(StageError) -> [DestinationRequest] {
        var requests: [DestinationRequest] = []
        for text in StreamURL.split(list: arguments.text("to")) {
            requests.append(SendParameters.request(try StreamURL(text), arguments))
        }
        if requests.isEmpty { throw .usage("udp-send needs to=rtp://ADDRESS:PORT or udp://ADDRESS:PORT") }
        if requests.count > destinationLimit {
            throw .usage("udp-send sends to at most \(destinationLimit) destinations, not \(requests.count)")
        }
        return requests
    }

    /// The arguments of one stage for each of `groups` of URLs, which together do what one with `arguments` does.
    static func arguments(_ arguments: StageArguments, forEach groups: [[String]]) throws(StageError)
        -> [StageArguments]
    {
        let described = groups.firstIndex { $0.contains(where: URLParts.Schemes.rtp.contains) }
        return try groups.enumerated().map { (index, urls) throws(StageError) in
            // Without any RTP destination, each stage refuses these.
            let isForOthers = described != nil && !urls.contains(where: URLParts.Schemes.rtp.contains)
            let left = ["to"] + (isForOthers ? ["fec"] : []) + (index == described ?? index ? [] : ["sdp"])
            let texts = arguments.givenTexts.filter { !left.contains($0.name) }
            return try StageArguments(
                descriptor: descriptor, texts: texts + [("to", urls.joined(separator: ","))])
        }
    }
}

typealias UDPSendStage = SendStage<UDPSendVariant>

@section("freshet_stages") @used
private let registration: StageRegistration = { register(SendStage<UDPSendVariant>.self, in: $0) }
