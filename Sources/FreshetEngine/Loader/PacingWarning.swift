internal import FreshetCore
internal import FreshetMedia
internal import Glibc

/// Finds a file that reaches the network with nothing to pace it.
package enum PacingWarning {
    /// The warning for `pipeline`; `nil` if it needs none.
    package static func text(for pipeline: Pipeline) -> String? {
        let source = pipeline.stages[0]
        guard source.has(.readsAhead), let output = unpacedOutput(in: pipeline.stages),
            let file = source.sources.first(where: { isStored($0, format: source.text(ifAny: "format")) })
        else { return nil }
        let before = output.input == .rtp ? "" : "packetize ! "
        let after = output.kind.descriptor.takes.contains(.rtp) ? "" : " ! depacketize"
        return "\(output.name) sends \(file) as fast as it can be read; put \(before)pace\(after) before it"
    }

    private static func unpacedOutput(in chain: [PlannedStage]) -> PlannedStage? {
        let unpaced = chain.prefix { !$0.has(.paces) && !$0.kind.keepsTime($0.arguments) }
        return unpaced.first { $0.role == .networkOutput || $0.has(.servesHTTP) }
            ?? unpaced.flatMap(\.branches).compactMap(unpacedOutput).first
    }

    /// True for a file or a folder, and not for a pipe, a device or a session description.
    private static func isStored(_ location: String, format: String) -> Bool {
        if location.lowercased().hasSuffix(".sdp") { return false }
        if access(location, F_OK) == 0 {
            return MediaInput.isFile(location) || access(location + "/", F_OK) == 0
        }
        return location.hasPrefix("file:") || format.isEmpty && location != "-" && !location.contains(":")
    }
}
