/// How large a pipeline may be. Below these limits, reading and checking take time in proportion to the text.
package enum PipelineLimits {
    /// Bytes of a pipeline's text or file.
    package static let byteCount = 4 << 20
    /// Stages of a pipeline, in all branches, once its parameters are filled in.
    package static let stageCount = 10_000

    /// Throws when `text` is too long.
    static func checkLength(of text: String, file: String) throws(PipelineError) {
        if text.utf8.count > byteCount {
            throw .usage("\(file) is larger than \(byteCount >> 20) MiB, the limit for a pipeline")
        }
    }
}

/// Bounds the work of filling in parameters. A short text can name a long value many times, so its length alone does not.
struct WorkBudget {
    private static let limit = 4 * PipelineLimits.byteCount
    private var spent = 0
    private var stageCount = 0

    /// Counts bytes that were copied or compared.
    mutating func spend(_ byteCount: Int) throws(PipelineError) {
        spent += byteCount + 1
        if spent > WorkBudget.limit {
            throw .usage(
                "filling in the pipeline's parameters copies and compares more than \(WorkBudget.limit >> 20) MiB, "
                    + "which is the limit")
        }
    }

    /// Counts a stage.
    mutating func addStage() throws(PipelineError) {
        stageCount += 1
        if stageCount > PipelineLimits.stageCount {
            throw .usage("the pipeline has more than \(PipelineLimits.stageCount) stages, which is the limit")
        }
    }
}
