public import Foundation
public import Testing

private let packetSize = 188

/// Where two transport stream files differ, as a sentence; `nil` when they are the same bytes.
///
/// The caller judges a recording that only lacks packets. Any other difference also fails the test here
/// (``expectOnlyLoss(_:_:_:sourceLocation:)``).
/// - Parameter strict: false where loss can look like corruption: `sent` may lack packets itself, or datagrams split
///   TS packets. The caller then judges every difference.
public func difference(
    _ sent: String, _ got: String, strict: Bool = true, sourceLocation: SourceLocation = #_sourceLocation
) -> String? {
    guard let left = FileManager.default.contents(atPath: sent) else { return "\(sent) is not there" }
    guard let right = FileManager.default.contents(atPath: got) else { return "\(got) is not there" }
    if left == right { return nil }
    if strict { expectOnlyLoss(left, right, got, sourceLocation: sourceLocation) }
    let common = zip(left, right).prefix { $0 == $1 }.count
    return
        "sent \(left.count) bytes, got \(right.count); they part at byte \(common) (TS packet \(common / packetSize))"
}

/// Expects that `got` is `sent`, with any number of TS packets left out. Its last packet may be cut short.
///
/// Altered, repeated or reordered packets are a failure that no stall excuses.
public func expectOnlyLoss(
    _ sent: Data, _ got: Data, _ name: String = "the recording",
    sourceLocation: SourceLocation = #_sourceLocation
) {
    var rest = sent[...]
    for start in stride(from: 0, to: got.count, by: packetSize) {
        let packet = got.dropFirst(start).prefix(packetSize)
        // The earliest match leaves the most for the later packets, so equal packets cause no false failure.
        while !rest.isEmpty, rest.prefix(packet.count) != packet { rest = rest.dropFirst(packetSize) }
        if rest.isEmpty {
            let message =
                "\(name) is corrupt: a TS packet up to number \(start / packetSize) is altered, repeated or reordered"
            neverExcused { Issue.record("\(message)", sourceLocation: sourceLocation) }
            return
        }
        rest = rest.dropFirst(packetSize)
    }
}
