import FreshetCore
import FreshetThreads
import Glibc
import Synchronization

/// A file of a recording, as its writer sees it. Its bytes go into blocks, which the ``RecordingDisk`` writes.
final class QueuedFile: MuxedBytes {
    /// The real file, which only the disk's writing thread uses.
    final class Target {
        var file: FileOutput?
        /// False where each sync would store the whole file again.
        var isSyncedWhileOpen = true
        let sidecar: SidecarWriter?
        /// Set by the writer. It is stored before the next bytes, which may follow a gap that only it tells of.
        let newMark = Mutex<RecordMark?>(nil)

        init(sidecar: SidecarWriter?) { self.sidecar = sidecar }

        /// Stores ``newMark``, if there is one.
        func writeMark() {
            if let file, let mark = newMark.withLock({ $0.take() }) { mark.write(to: file.descriptorPath) }
        }
    }

    /// Bytes that follow each other in a file. More are added until the writing thread takes them.
    final class Block: @unchecked Sendable {
        // Safe to share: bytes are added with the condition locked, and only read after that has ended.
        static let capacity = 256 * 1024

        private let condition = Condition()
        private let storage = UnsafeMutableRawBufferPointer.allocate(byteCount: capacity, alignment: 4096)
        @exclusivity(unchecked) private var count = 0
        /// Counts its uses, so that the writer of an earlier one adds nothing.
        @exclusivity(unchecked) private(set) var generation = 0

        deinit { storage.deallocate() }

        /// Adds as many of `bytes` as fit, and returns their number; `nil` once the block of `generation` is taken.
        ///
        /// It leaves them all to the next block rather than split them. A crash would otherwise leave a part of an MP4
        /// fragment's header, for which FFmpeg refuses the whole file.
        func append(_ bytes: UnsafeRawBufferPointer, generation: Int) -> Int? {
            condition.lock()
            defer { condition.unlock() }
            guard generation == self.generation else { return nil }
            let added = min(bytes.count, storage.count - count)
            if added < bytes.count, count > 0 { return 0 }
            UnsafeMutableRawBufferPointer(rebasing: storage[count...])
                .copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes[..<added]))
            count += added
            return added
        }

        /// Its bytes, which stay until it is used again.
        func take() -> UnsafeRawBufferPointer {
            condition.withLock {
                generation += 1
                return UnsafeRawBufferPointer(rebasing: storage[..<exchange(&count, with: 0)])
            }
        }
    }

    let target: Target
    /// Its time of day and its gaps so far.
    var mark: RecordMark
    private let disk: RecordingDisk
    private let isSeekable: Bool
    // Unchecked exclusivity: one thread writes a file.
    @exclusivity(unchecked) private var open: (block: Block, generation: Int)?
    @exclusivity(unchecked) private var position: Int64 = 0
    @exclusivity(unchecked) private var size: Int64 = 0
    /// What is written in front of this position goes into ``rewrites``.
    @exclusivity(unchecked) private var heldBefore: Int64 = 0
    /// The changes to its header that wait until all else is on the disk.
    private(set) var rewrites: [(position: Int64, bytes: [UInt8])] = []

    init(on disk: RecordingDisk, canSeek: Bool, mark: RecordMark, sidecar: SidecarWriter?) {
        self.mark = mark
        target = Target(sidecar: sidecar)
        self.disk = disk
        isSeekable = canSeek
    }

    deinit { disk.close(target) }

    override var canSeek: Bool { isSeekable }
    override var byteCount: Int64 { size }

    override func seek(to position: Int64) -> Bool {
        guard isSeekable else { return false }
        if position != self.position { open = nil }
        self.position = position
        return true
    }

    override func write(_ bytes: UnsafeRawBufferPointer) -> Int32 {
        guard position < heldBefore else {
            append(bytes)
            return 0
        }
        rewrites.append((position, Array(bytes)))
        position += Int64(bytes.count)
        size = max(size, position)
        open = nil
        return 0
    }

    /// The muxer is about to complete the file. Its new header refers to an index at the end, and FFmpeg 7.1 and 8.0 write
    /// that of an MP4 first. A full disk or a power cut between the two would destroy the file.
    func holdRewrites() { heldBefore = size }

    /// Its next bytes are written after all that any file has been given so far.
    func endBlock() { open = nil }

    /// Adds `bytes`. It waits only while the disk is too far behind.
    func append(_ bytes: UnsafeRawBufferPointer) {
        var rest = bytes
        while !rest.isEmpty {
            var count = open.flatMap { $0.block.append(rest, generation: $0.generation) } ?? -1
            if count <= 0 {
                let block = disk.makeBlock()
                open = (block, block.generation)
                let isAfterFullBlock = count == 0
                count = block.append(rest, generation: block.generation) ?? 0
                disk.write(block, to: target, at: position, isUrgent: isAfterFullBlock)
            }
            rest = UnsafeRawBufferPointer(rebasing: rest[count...])
            position += Int64(count)
        }
        size = max(size, position)
    }
}
