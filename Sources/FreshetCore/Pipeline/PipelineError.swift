/// Why a pipeline cannot be loaded or run: one sentence, with the position in its text where there is one.
public struct PipelineError: Error, Sendable, CustomStringConvertible {
    /// Wrong usage or a failure of the world; decides the exit status.
    public var kind: StageError.Kind
    /// Where in the pipeline's text.
    public var location: TextLocation?
    /// One sentence without a full stop.
    public var message: String

    /// An error of `kind` told by `message`.
    public init(_ kind: StageError.Kind, _ message: String, at location: TextLocation? = nil) {
        self.kind = kind
        self.message = message
        self.location = location
    }

    /// A wrong pipeline.
    public static func usage(_ message: String, at location: TextLocation? = nil) -> PipelineError {
        .init(.usage, message, at: location)
    }

    /// `error` of a stage that stands at `location`.
    public init(_ error: StageError, at location: TextLocation?) {
        self.init(error.kind, error.message, at: location)
    }

    /// The sentence, after the place if that is in a text with a name.
    public var description: String {
        guard let location, !location.file.isEmpty else { return message }
        return "\(location): \(message)"
    }
}

extension JSON5Parser {
    /// The value of `text`; errors name `file`.
    package static func value(of text: String, file: String) throws(PipelineError) -> JSON5Value {
        do { return try parse(text, file: file) } catch {
            throw PipelineError(.usage, error.message, at: error.location)
        }
    }
}
