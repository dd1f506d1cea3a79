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
        let script = context.package.directoryURL.appending(path: "Sources/EmbedFiles/embed.sh")
        let output = context.pluginWorkDirectoryURL.appending(path: "PackageResources.swift")
        return [
            .buildCommand(
                displayName: "Embedding the files of \(target.name)", executable: .init(filePath: "/bin/sh"),
                arguments: [script.path, output.path] + inputs.map(\.path).sorted(),
                inputFiles: [script] + inputs,
                outputFiles: [output])
        ]
    }
}
