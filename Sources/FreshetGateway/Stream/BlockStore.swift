internal import Glibc

/// The newest bytes of a stream in equal blocks, each addressed by its position in the stream.
///
/// The block that was freed last is used first, so only as much of the storage becomes resident as was ever needed at
/// once. Only `init` and ``resize(to:)`` allocate.
struct BlockStore: ~Copyable {
    private static let largestBlock = 16 << 10
    private static let pageSize = sysconf(Int32(_SC_PAGESIZE))

    /// The most bytes that it keeps.
    private(set) var capacity: Int
    /// The position behind the newest byte.
    private(set) var end: Int64 = 0
    private let blockSize: Int64
    private var allocatedCapacity: Int
    private var allocations: [UnsafeMutableRawPointer]
    /// Where each block is, by its number modulo the count.
    private var slots: [UnsafeMutableRawPointer]
    private var freeSlots: [UnsafeMutableRawPointer]
    /// The numbers of the blocks that have a slot.
    private var held: Range<Int64> = 0..<0

    /// An empty store for `capacity` bytes.
    init(capacity: Int) {
        self.capacity = capacity
        allocatedCapacity = capacity
        blockSize = Int64(min(capacity, BlockStore.largestBlock))
        // The first and the last block may be in use only in part.
        let count = capacity / Int(blockSize) + 2
        let size = Int(blockSize)
        guard let storage = BlockStore.allocate(count * size) else {
            fatalError("out of memory")
        }
        allocations = [storage]
        slots = Array(repeating: storage, count: count)
        freeSlots = (0..<count).reversed().map { storage + $0 * size }
    }

    deinit { for storage in allocations { free(storage) } }

    private static func allocate(_ byteCount: Int) -> UnsafeMutableRawPointer? {
        var storage: UnsafeMutableRawPointer?
        return posix_memalign(&storage, pageSize, byteCount) == 0 ? storage : nil
    }

    /// Changes the capacity to about `wanted`, if the system has the memory.
    mutating func resize(to wanted: Int) {
        let size = Int(blockSize)
        capacity = min(wanted, allocatedCapacity)
        let count = (wanted - capacity + size - 1) / size
        guard count > 0, let storage = BlockStore.allocate(count * size) else { return }
        var moved = Array(repeating: storage, count: slots.count + count)
        for block in held { moved[Int(block % Int64(moved.count))] = slots[index(of: block)] }
        allocations.append(storage)
        slots = moved
        freeSlots = (0..<count).reversed().map { storage + $0 * size } + freeSlots
        freeSlots.reserveCapacity(slots.count)
        capacity += count * size
        allocatedCapacity = capacity
    }

    /// Gives the memory of the free blocks back to the system.
    func releaseFreeBlocks() {
        guard Int(blockSize) % BlockStore.pageSize == 0 else { return }
        for slot in freeSlots { madvise(slot, Int(blockSize), MADV_DONTNEED) }
    }

    /// The oldest byte's position.
    var start: Int64 { max(end - Int64(capacity), held.lowerBound * blockSize) }

    /// True when `count` more bytes need another block.
    func needsBlock(for count: Int) -> Bool { end + Int64(count) > held.upperBound * blockSize }

    /// Frees the blocks that lie wholly before `position`, which is not behind ``end``.
    mutating func discard(before position: Int64) {
        while !held.isEmpty, (held.lowerBound + 1) * blockSize <= position {
            freeSlots.append(slots[index(of: held.removeFirst())])
        }
    }

    /// Adds `bytes`. The oldest give way beyond the capacity.
    mutating func append(_ bytes: UnsafeRawBufferPointer) {
        var rest = bytes[...]
        while !rest.isEmpty {
            if needsBlock(for: 1) {
                discard(before: end - Int64(capacity))
                slots[index(of: held.upperBound)] = freeSlots.removeLast()
                held = held.lowerBound..<held.upperBound + 1
            }
            let target = run(at: end, limit: rest.count)
            target.copyMemory(from: UnsafeRawBufferPointer(rebasing: rest.prefix(target.count)))
            (rest, end) = (rest.dropFirst(target.count), end + Int64(target.count))
        }
    }

    /// Fills `buffer` with the bytes from `position` on, which must be here.
    func copy(from position: Int64, into buffer: UnsafeMutableRawBufferPointer) {
        var count = 0
        while count < buffer.count {
            let source = run(at: position + Int64(count), limit: buffer.count - count)
            UnsafeMutableRawBufferPointer(rebasing: buffer[count...]).copyMemory(
                from: UnsafeRawBufferPointer(source))
            count += source.count
        }
    }

    private func index(of block: Int64) -> Int { Int(block % Int64(slots.count)) }

    /// The storage from `position` to the end of its block, and `limit` bytes at most.
    private func run(at position: Int64, limit: Int) -> UnsafeMutableRawBufferPointer {
        let (block, offset) = position.quotientAndRemainder(dividingBy: blockSize)
        return UnsafeMutableRawBufferPointer(
            start: slots[index(of: block)] + Int(offset),
            count: min(limit, Int(blockSize - offset)))
    }
}
