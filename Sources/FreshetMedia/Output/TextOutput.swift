package import FreshetCore

/// A text file beside the media, such as statistics or a session description, under the rules of every output.
package final class TextOutput {
    private let file: FileOutput
    private var notice: String?

    /// Opens and locks the reserved file. What it holds is kept until the first write.
    package init(_ reservation: OutputReservation) throws(StageError) {
        file = try FileOutput(reservation)
        file.report = { [unowned self] in notice = $0 }
    }

    /// Writes `text`; returns a line for the user when that replaced the file's former content.
    package func write(_ text: String) throws(StageError) -> String? {
        try file.write(text: text)
        return notice.take()
    }
}
