/// The text of one language of a live stream, for the page.
struct CaptionTrack: Equatable {
    /// Text that is shown from a time until the next cue. Empty text clears the picture.
    struct Cue: Equatable {
        /// In microseconds of the frames' clock.
        var time: Int64
        var text: String
    }

    /// CC1 to CC4 for CEA-608; else the PID, and for teletext the page too.
    let id: String
    /// As in BCP 47; `nil` where the stream states none.
    let language: String?
    /// The cue that is shown, and those behind it.
    var cues: [Cue] = []

    func moved(by microseconds: Int64) -> CaptionTrack {
        CaptionTrack(
            id: id, language: language, cues: cues.map { Cue(time: $0.time + microseconds, text: $0.text) })
    }
}
