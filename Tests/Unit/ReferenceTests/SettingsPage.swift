import FreshetCore
import FreshetEngine

@testable import FreshetService
@testable import FreshetProgram

/// Every setting of the service file.
enum SettingsPage {
    private static let objects: [(heading: String, introduction: String, settings: [SettingDeclaration])] = [
        ("## Service", "These settings are at the top level of the file.", .service),
        ("### tls", "See [HTTP and HTTPS](http.md).", .tls),
        ("### publish", "See [Publishing](publishing.md).", .publish),
        ("### udpxy", "See [Replace udpxy](../guides/replace-udpxy.md).", .udpxy),
        ("### api", "See [the API](api.md).", .api),
        ("### sites", "Each [site](browser-p2p.md) has these settings.", .site),
        (
            "### import",
            "A [list](channel-lists.md) is a path, or an object with `file` and settings for its channels.",
            .list
        ),
        (
            "## Channels",
            "Each member of `channels` has these settings, and those of the following sections.",
            .channel + .channelOptions
        ),
    ]

    static func make() -> MarkdownPage {
        var page = MarkdownPage(
            "Settings",
            """
            This page lists every setting of the file that [`freshet serve`](service.md) reads. The file is JSON5, and a
            name with a hyphen needs no quotes. [The command line](command-line.md) explains durations, bit rates and URLs.
            """)
        for object in objects {
            page.add(object.heading)
            page.add(object.introduction)
            add(object.settings, to: &page)
        }
        var listed = Set([SettingDeclaration].channelOptions.map(\.name))
        let rest = ChannelForm.allCases.flatMap { options(of: $0.description) }
            .filter { ChannelForm.settingNames.contains($0.name) && listed.insert($0.name).inserted }
        for (heading, options) in rest.groups {
            page.add("### " + heading)
            add(options, to: &page)
        }
        page.add("### record as an object")
        page.add("Settings inside `record: { … }` apply to the recording alone.")
        add(.recording, to: &page)
        add(
            options(of: ChannelForm.recording).filter { ChannelForm.recordingNames.contains($0.name) },
            to: &page)
        return page
    }

    private static func options(of description: PipelineDescription) -> [Option] {
        PipelineCommand(description: description, text: "").parameterSyntax.options
    }

    private static func add(_ settings: [SettingDeclaration], to page: inout MarkdownPage) {
        page.add(
            table: ["Setting", "Default", "Meaning"],
            settings.map { [$0.name.asCode, $0.defaultText?.asCode ?? "", $0.help] })
    }

    /// An option's help as the other rows have it. A value that it begins with, such as `auto:`, keeps its case.
    private static func sentence(_ help: String) -> String {
        let isValue = help.prefix { $0 != " " }.contains {
            !$0.isLetter && $0 != "'" && $0 != "-" && $0 != ","
        }
        return (isValue ? help : help.prefix(1).uppercased() + help.dropFirst())
            + (help.hasSuffix(".") ? "" : ".")
    }

    private static func add(_ options: [Option], to page: inout MarkdownPage) {
        let rows = options.sorted { $0.name < $1.name }.map { option in
            let text = ParameterText(option.parameter)
            return [option.name.asCode, option.valueCell, text.defaultValue, sentence(text.meaning)].map {
                $0.replacing("`--", with: "`").replacing("(repeatable)", with: "(one value or a list)")
            }
        }
        page.add(table: ["Setting", "Value", "Default", "Meaning"], rows)
    }
}
