import FreshetCore

/// The fixed times and sizes of smoothing. Times are ticks of 27 MHz.
enum SmoothingLimits {
    static let millisecond = MediaTime.ticksPerSecond / 1000
    /// The longest time between two PCRs. The rate is constant in between, so a packet may be this far from its plan.
    static let interval = 40 * millisecond
    /// How long before its DTS a frame is planned to be whole.
    static let margin = 60 * millisecond
    /// How long before its DTS an audio frame is planned to begin, if a decoder's buffer holds that much.
    static let audioLead = 100 * millisecond
    /// No byte may stay in a decoder's buffers for over a second (ISO/IEC 13818-1 §2.4.2.6).
    static let longestLead = 1000 * millisecond - interval
    /// The time in which a frame that has begun is whole. ETSI TR 101 290 allows 700 ms between two timestamps.
    static let longestFrame = 650 * millisecond
    /// The time after which PAT and PMT are repeated. ETSI TR 101 290 allows 500 ms.
    static let tableInterval = 250 * millisecond
    /// How far a file is read ahead, beyond the window.
    static let lookAhead = 4000 * millisecond
    /// The most bytes that are read ahead.
    static let byteCount = 16 << 20
}
