import FreshetCore
import FreshetWire

/// Supplies the references that a stream with few PCRs lacks, from the decoding times of its frames.
///
/// Those are on the same clock, ahead of the PCR by the muxer's delay. That delay is measured at the first frame after each
/// PCR. A muxer with frequent PCRs may vary it by up to a second, so frames are used only once the PCRs have proved sparse.
struct SparseClock: Sendable {
    /// The frames of one PID since the last PCR.
    private struct Track: Sendable {
        var pid: UInt16
        /// Its decoding times minus the clock.
        var lead: Int64
    }

    /// PCRs that are further apart are sparse, and so are those of a stream whose frames run this far without one.
    private static let limits = (references: MediaTime.ticksPerSecond / 4, frames: MediaTime.ticksPerSecond)
    /// Audio takes over from video that has stopped for so long.
    private static let videoTimeout = MediaTime.ticksPerSecond / 2
    /// A stream may begin with so much audio at once, which was ahead of its video.
    private static let longestFirstBurst = 4 * MediaTime.ticksPerSecond
    /// The least step between two references, so that each has bytes to measure a rate by.
    private static let leastStep = MediaTime.ticksPerSecond / 100

    private var isSparse = false
    private var lastReference: Int64?
    private var hasSeveralReferences = false
    /// The last reference that was supplied since then.
    private var supplied: Int64?
    private var video: Track?
    private var audio: Track?

    /// Takes a PCR. False if it is to be ignored, since the references before it have run a little ahead.
    mutating func take(reference value: Int64, isDiscontinuity: Bool) -> Bool {
        let step = lastReference.map { ClockReference.step(from: $0, to: value) } ?? 0
        let behind = supplied.map { ClockReference.step(from: value, to: $0) } ?? -1
        let isOvertaken = !isDiscontinuity && (0...SparseClock.limits.frames).contains(behind)
        if !isDiscontinuity, step > 0 {
            isSparse =
                step > SparseClock.limits.references && (supplied != nil || step <= SparseClock.limits.frames)
        }
        hasSeveralReferences = lastReference != nil
        lastReference = value
        if !isOvertaken { supplied = nil }
        video = nil
        audio = nil
        return !isOvertaken
    }

    /// Takes the decoding time of a frame, in ticks of 27 MHz. Returns the reference that stands for it, if one is needed.
    mutating func take(decodingTime time: Int64, of pid: UInt16, isVideo: Bool) -> Int64? {
        guard let lastReference else { return nil }
        let last = supplied ?? lastReference
        guard let track = isVideo ? video : audio else {
            let track = Track(pid: pid, lead: ClockReference.step(from: last, to: time))
            if isVideo { video = track } else { audio = track }
            return nil
        }
        guard track.pid == pid else { return nil }
        let value = (time - track.lead + ClockReference.modulus) % ClockReference.modulus
        let step = ClockReference.step(from: last, to: value)
        var least = isVideo || video == nil ? SparseClock.leastStep : SparseClock.videoTimeout
        if !isSparse, supplied == nil { least = SparseClock.limits.frames }
        if !hasSeveralReferences, supplied == nil, !isVideo, video != nil {
            least = SparseClock.longestFirstBurst
        }
        // A step back of a second is a jump, which the timeline must hear of if the PCR has stopped for good.
        guard step >= least || supplied != nil && step < -SparseClock.limits.frames else { return nil }
        supplied = value
        return value
    }
}
