package import FreshetCore

/// A text file beside the media, such as statistics or a session description, under the rules of every output.
package final class TextOutput {
    private let file: FileOutput

    /// Opens and locks the reserved file. What it holds is kept until the first write.
    package init(_ reservation: OutputReservation) throws(StageError) { file = try FileOutput(reservation) }

    /// Writes `text`.
    package func write(_ text: String) throws(StageError) { try file.write(text: text) }
}
