import FreshetEngine

/// The first words of `run` and `check`: a file, a pipeline in one word, or a pipeline without quotes.
struct PipelineWords {
    /// The path of the file, or the pipeline as text.
    let target: String
    /// The words after the pipeline.
    let rest: [String]

    /// Splits `words`, of which there is at least one. A pipeline without quotes ends at the first option.
    init(_ words: [String]) throws(PipelineError) {
        let chain = words.prefix { !$0.hasPrefix("--") && $0 != "-h" }
        if words.dropFirst(chain.count).contains("!"), !TextFile.exists(words[0]) {
            throw .usage(
                "\(words[chain.count]) must come after the last stage; a stage's own parameter is written name=value"
            )
        }
        let evidence = [chain.contains("!"), StageRegistry()[words[0]] != nil, !TextFile.exists(words[0])]
        // Any one sign may be missing: a stage may stand alone, be misspelt, or have the name of a file.
        let isUnquoted = evidence.count { $0 } >= 2
        target = isUnquoted ? chain.map(PipelineWords.text).joined(separator: " ") : words[0]
        rest = Array(words.dropFirst(isUnquoted ? chain.count : 1))
    }

    /// The shell has removed the quotes of a `name=value`, so its value is literal. Any other word is pipeline text.
    private static func text(of word: String) -> String {
        let name = word.prefix { $0 != "=" && !$0.isWhitespace }
        let rest = word[name.endIndex...]
        return rest.first == "=" ? name + "=" + PipelineDiagram.quoted(String(rest.dropFirst())) : word
    }
}
