import FreshetCore
import FreshetEngine
import FreshetNet
import Glibc

/// `--dry-run`: shows a pipeline's stages, and opens nothing.
enum DryRun {
    /// Prints `pipeline` as the text that `freshet run` takes. A terminal also gets its drawing.
    static func show(_ pipeline: Pipeline, isQuiet: Bool) throws(PipelineError) {
        try pipeline.checkWithoutOpening()
        let text = PipelineDiagram.text(pipeline.stages, masksSecrets: true)
        let isDrawn = isatty(STDOUT_FILENO) == 1 && !isQuiet
        Terminal.print(isDrawn ? PipelineDiagram.draw(pipeline, masksSecrets: true) : text)
        if SafeText.lines(text) != PipelineDiagram.text(pipeline.stages) {
            Terminal.error(
                "freshet: secrets and control characters are masked; restore them before you run this")
        }
    }

    /// Throws if a secret of `pipeline` is still masked. A tree would otherwise admit anybody who gives the mask.
    static func refuseMaskedSecret(in pipeline: Pipeline) throws(PipelineError) {
        for stage in pipeline.stages.flattened where stage.arguments.texts(declared: .secret).contains("***")
        {
            throw .usage(
                "\(stage.name): *** stands for a secret; put the secret in its place", at: stage.location)
        }
    }
}
