internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// The chunks of one stream for browsers: a ``ChunkJob`` for each rendition and transcoding that somebody asks for.
final class BrowserFeed: Sendable {
    private struct Key: Hashable {
        let rendition: Rendition
        let transcoding: ChunkRemuxer.Transcoding
    }

    private struct State {
        var jobs: [Key: ChunkJob] = [:]
        var lastProblem = ""
    }

    let board: StreamBoard
    let audience: Audience
    private let transcodes: TranscodeLimit
    private let state = Mutex(State())

    /// The feed of the stream of `board`.
    init(_ board: StreamBoard, transcodes: TranscodeLimit) {
        (self.board, self.transcodes) = (board, transcodes)
        audience = Audience(board)
    }

    deinit { state.withLock { for job in $0.jobs.values { job.stop() } } }

    /// The job for `transcoding` of `ring`, started if need be. Throws why there is none, which is logged once.
    func job(
        _ transcoding: ChunkRemuxer.Transcoding, of ring: BroadcastRing, _ rendition: Rendition = .source
    ) throws(StageError)
        -> ChunkJob
    {
        let key = Key(rendition: rendition, transcoding: transcoding)
        return try state.withLock { state throws(StageError) in
            func refusal(_ problem: String) -> StageError {
                if problem != state.lastProblem {
                    board.notices.post("cannot serve a browser: \(problem)", mayRepeat: true)
                }
                state.lastProblem = problem
                return .failure(problem)
            }
            if let job = state.jobs[key], job.source === ring {
                if !job.hasEnded { return job }
                if let error = job.recentError { throw refusal(error.message) }
            }
            state.jobs.removeValue(forKey: key)?.stop()
            let permit = transcoding == .all ? transcodes.take() : nil
            if transcoding == .all, permit == nil {
                throw refusal(
                    transcodes.limit == 0
                        ? "the server does not transcode video (browser-transcodes is 0)"
                        : "the server transcodes as many channels as it may (browser-transcodes is \(transcodes.limit))"
                )
            }
            let owner = board.board(of: rendition) ?? board
            let job = ChunkJob(
                of: ring, on: owner, transcoding: transcoding, permit: permit, signer: audience.signer)
            owner.start(job)
            state.jobs[key] = job
            if let error = job.recentError { throw refusal(error.message) }
            return job
        }
    }

    /// Takes back all chunks. A new key makes the pages drop those that they keep for their children.
    func withdraw() {
        state.withLock { state in
            for job in exchange(&state.jobs, with: [:]).values { job.withdraw() }
            audience.signer.renew()
        }
    }

    /// Frees the jobs that have ended and that nobody asks for.
    func releaseIdle() {
        state.withLock { state in
            for (key, job) in state.jobs
            where job.hasEnded && job.isIdle && job.recentError == nil {
                state.jobs.removeValue(forKey: key)?.stop()
            }
        }
    }
}
