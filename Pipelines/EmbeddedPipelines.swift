/// The ready-made pipelines of this folder, built into the program: `freshet send` *is* `send.json5`.
public enum EmbeddedPipelines {
    /// Each pipeline's file name without ".json5", and its text.
    public static var all: [(name: String, text: String)] {
        [
            ("send", text(PackageResources.send_json5)),
            ("watch", text(PackageResources.watch_json5)),
            ("record", text(PackageResources.record_json5)),
            ("relay", text(PackageResources.relay_json5)),
            ("seed", text(PackageResources.seed_json5)),
        ]
    }

    /// The files of `parts`, which pipelines include: each name without ".json5", and its text.
    package static var parts: [(name: String, text: String)] {
        [
            ("stages", text(PackageResources.stages_json5)),
            ("sources", text(PackageResources.sources_json5)),
            ("processing", text(PackageResources.processing_json5)),
            ("renditions", text(PackageResources.renditions_json5)),
            ("channel", text(PackageResources.channel_json5)),
        ]
    }

    /// The same for the files of `options`.
    package static var options: [(name: String, text: String)] {
        [
            ("commands", text(PackageResources.commands_json5)),
            ("input", text(PackageResources.input_json5)),
            ("stream", text(PackageResources.stream_json5)),
            ("output", text(PackageResources.output_json5)),
            ("channels", text(PackageResources.channels_json5)),
        ]
    }

    /// The text of the named conditions.
    package static var conditions: String { text(PackageResources.conditions_json5) }

    /// The text of the parts that only the pipeline files of earlier releases include.
    package static var deprecatedParts: String { text(PackageResources.deprecated_json5) }

    /// The text of the pipeline called `name`; `nil` when there is none.
    public static func text(of name: String) -> String? { all.first { $0.name == name }?.text }

    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
}
