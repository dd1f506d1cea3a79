import FreshetCore
import FreshetEngine

extension Arguments {
    /// The token called `name`: `given`, the one in the file of `--NAME-file`, or the environment's; empty without one.
    func token(_ name: String, beside given: String?) throws(PipelineError) -> String {
        do { return try Token.find(name, given: [given ?? ""], file: text("\(name)-file") ?? "") } catch {
            throw PipelineError(error.kind == .usage ? .usage : .failure, error.message)
        }
    }
}
