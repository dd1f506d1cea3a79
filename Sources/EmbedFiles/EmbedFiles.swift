import PackagePlugin

/// Builds a target's text files into the program, as members of `PackageResources`.
///
/// SwiftPM's own `embedInCode` writes an array literal with an element for each byte. That takes the compiler over
/// ten seconds for each 100 kB, and a string literal takes it none.
@main struct EmbedFiles: BuildToolPlugin {
    private static let extensions = ["css", "html", "js", "json", "json5"]

    func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
        let files = target.sourceModule?.sourceFiles.map(\.url) ?? []
        let inputs = files.filter { Self.extensions.contains($0.pathExtension) }
        func command(_ name: String, writing type: String, from paths: [String]) -> Command {
            let script = context.package.directoryURL.appending(path: "Sources/EmbedFiles/\(name)")
            let output = context.pluginWorkDirectoryURL.appending(path: "\(type).swift")
            return .buildCommand(
                displayName: "Writing \(type) of \(target.name)", executable: .init(filePath: "/bin/sh"),
                arguments: [script.path, output.path] + paths, inputFiles: [script] + inputs,
                outputFiles: [output])
        }
        let embedding = command("embed.sh", writing: "PackageResources", from: inputs.map(\.path).sorted())
        let viewer = ["watch.js", "player.css"].compactMap { name in
            inputs.first { $0.lastPathComponent == name }?.path
        }
        return [embedding]
            + (viewer.isEmpty ? [] : [command("bundle.sh", writing: "ViewerBundle", from: viewer)])
    }
}
