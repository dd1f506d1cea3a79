import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import FreshetWire

/// The part of the ``ChannelAPI`` that is about what a channel has recorded.
enum RecordingAPI {
    /// The spans of `offer`, and the size of what it has of `times`.
    static func spans(of offer: RewindOffer?, sizeOf times: Range<Int64>?) -> HTTPAnswer {
        ChannelAPI.object { writer in
            writer.array("spans") { writer in
                for span in offer?.spans ?? [] {
                    writer.object { writer in
                        writer.member("from", WallTime(milliseconds: span.times.lowerBound).text)
                        writer.member("to", WallTime(milliseconds: span.times.upperBound).text)
                        if span.isBackup { writer.member("backup", true) }
                    }
                }
            }
            if let times { writer.member("bytes", offer?.byteCount(of: times) ?? 0) }
        }
    }

    /// The time that the `query` of a deletion names.
    static func timeOfDeletion(in query: [String: String]) throws(StageError) -> WallTime {
        guard let text = query["before"] else {
            throw .usage("a deletion needs its time, as in recordings?before=2030-05-17T14:30:00Z")
        }
        return try WallTime(parsing: text, name: "before")
    }

    /// Deletes the files that `channel` has completed by `time`, on a thread of its own.
    static func delete(before time: WallTime, of channel: ChannelStatus, files: FileRule.Shared) -> HTTPAnswer
    {
        let recordings = channel.definition.plan.allStages.filter { $0.has(.records) }.compactMap { stage in
            var options = try? RecordStage.options(stage.arguments)
            options?.fileRule = channel.definition.fileRule(of: files)
            return options
        }
        let job = BackgroundJob(name: "freshet-delete") {
            [index = channel.rewindIndex, board = channel.routes.board] in
            let deletion = RecordingDeletion(before: time.milliseconds, in: recordings, of: index)
            board.post(notice: "the API has deleted \(deletion.summary) from before \(time.text)")
            return deletion
        }
        return .later {
            job.result.map { deletion in
                ChannelAPI.object { writer in
                    writer.member("files", deletion.count)
                    writer.member("bytes", deletion.byteCount)
                    writer.member("problems", deletion.problems.map(SafeText.line))
                }
            }
        }
    }
}
