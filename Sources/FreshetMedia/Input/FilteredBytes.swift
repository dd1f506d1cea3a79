package import FreshetCore

/// Takes the selected streams from a transport stream without demuxing it.
package protocol TransportStreamFilter: AnyObject {
    /// Passes the selected packets of `bytes`, which may be cut anywhere, to `emit`.
    func filter(_ bytes: RawSpan, _ emit: (RawSpan) -> Void)
    /// What to report, once.
    func takeNotice() -> String?
    /// Throws if the stream, which messages call `name`, has ended without what was selected.
    func checkEnd(of name: String) throws(StageError)
}

/// A transport stream behind a ``TransportStreamFilter``.
final class FilteredBytes: MediaBytes {
    private let outer: MediaBytes
    private let name: String
    private let makeFilter: () -> any TransportStreamFilter
    private var filter: any TransportStreamFilter
    private let storage = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 * 1024, alignment: 64)
    /// What has passed the filter, and how much of that has been read.
    private var passed: [UInt8] = []
    private var position = 0
    private var isAtEnd = false

    init(of outer: MediaBytes, name: String, makeFilter: @escaping () -> any TransportStreamFilter) {
        self.outer = outer
        self.name = name
        self.makeFilter = makeFilter
        filter = makeFilter()
        passed.reserveCapacity(storage.count)
    }

    deinit { storage.deallocate() }

    private var needsBytes: Bool { position == passed.count && !isAtEnd }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        while needsBytes { try refill() }
        let count = min(buffer.count, passed.count - position)
        buffer.copyBytes(from: passed[position..<position + count])
        position += count
        return count
    }

    /// It reads once at most, so a stream of which nothing passes does not hold its reader.
    override func isReady(within milliseconds: Int32) throws(StageError) -> Bool {
        if needsBytes, try outer.isReady(within: milliseconds) { try refill() }
        return !needsBytes
    }

    /// Each pass gets a new filter, so that all have the same bytes.
    override func seek(to position: Int64) -> Bool {
        guard position == 0, outer.seek(to: 0) else { return false }
        (filter, self.position, isAtEnd) = (makeFilter(), passed.count, false)
        return true
    }

    override var canSeek: Bool { outer.canSeek }

    override func takeNotice() -> String? { filter.takeNotice() }

    private func refill() throws(StageError) {
        let count = try outer.read(into: storage)
        passed.removeAll(keepingCapacity: true)
        (position, isAtEnd) = (0, count == 0)
        if isAtEnd, !MediaInterrupt.isRequested { try filter.checkEnd(of: name) }
        let bytes = UnsafeRawBufferPointer(rebasing: storage[..<count])
        filter.filter(bytes.bytes) { packet in packet.withUnsafeBytes { passed.append(contentsOf: $0) } }
    }
}
