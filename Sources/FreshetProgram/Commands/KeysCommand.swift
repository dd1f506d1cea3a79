import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetTrust

/// `freshet keys NAME`: makes the key and the secret of a stream.
enum KeysCommand {
    /// The command.
    static var command: Command { Command("keys", syntax: { syntax }, needsWords: true, body: run) }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "keys", summary: "Make the keys that sign and encrypt a stream",
            operands: [Option(required: "name", "the files are NAME.key and NAME.secret")],
            options: [Option("print", .flag, "write nothing; print signer=… of the existing NAME.key")],
            sections: [
                HelpSection(paragraphs: [
                    "NAME.key signs the stream, and stays with the source. NAME.secret encrypts it, and goes to every "
                        + "viewer. Only you can read these files, and no existing file is replaced.",
                    "The printed signer=… is public. Receivers put it in the stream's URL.",
                ])
            ],
            examples: [
                "freshet keys show",
                "freshet send clip.ts --sign show.key --encrypt show.secret --to rtp://239.77.1.1:5004",
                "freshet watch 'rtp://239.77.1.1:5004?signer=…' --secret show.secret",
            ])
    }

    private static func run(_ given: Arguments) throws(PipelineError) -> Int32 {
        var name = try given.required("name")
        for fileExtension in [".key", ".secret"] where name.hasSuffix(fileExtension) {
            name.removeLast(fileExtension.count)
        }
        guard !name.isEmpty, !name.hasSuffix("/") else {
            throw .usage("keys: NAME must name the files, as in 'freshet keys show'")
        }
        do throws(StageError) {
            if !given.flag("print") { try KeyFiles.make(name) }
            Terminal.print("signer=\(try KeyFiles.signer(at: name + ".key", rule: .unrestricted).text)")
        } catch { throw PipelineError(error, at: nil) }
        return CommandLineTool.Status.done
    }
}
