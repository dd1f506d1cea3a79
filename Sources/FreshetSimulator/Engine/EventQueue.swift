import FreshetCore

/// Something that will happen: when, and what, described by three numbers whose meaning depends on the kind.
struct Event<Kind: BitwiseCopyable> {
    var time: Instant
    var serial: UInt64
    var kind: Kind
    var target: Int32
    /// The datagram's slot in the ``InFlightStore``.
    var cargo: Int32
    var extra: Int32 = 0

    @inline(__always)
    static func < (a: Event, b: Event) -> Bool {
        a.time == b.time ? a.serial < b.serial : a.time < b.time
    }
}

/// What will happen, in the order in which it will: by time, and at one time in the order in which it was put
/// in, so that a run is the same each time. It grows.
///
/// A wheel of narrow intervals of time: what falls into one of the next intervals goes to the end of that interval's
/// blocks, what is farther off waits in a heap. An interval's events are sorted when its turn comes, so an event costs the
/// same whether ten others are pending or a million.
struct EventQueue<Kind: BitwiseCopyable>: ~Copyable {
    typealias Item = Event<Kind>

    /// An interval has 2^`shift` ns.
    private let shift: Int64
    private static var intervalCount: Int64 { 1 << 14 }

    /// Events of one interval lie together, so many in a block: they are fetched from memory at once.
    private static var blockCount: Int { 8 }

    /// The events of the interval whose turn it is, in order, and which of them is next.
    private var turn: [Item] = []
    private var next = 0
    /// Where they stand while they are sorted.
    private var unsorted: [Item] = []
    /// The number of that interval since the world began.
    private var cursor: Int64 = -1
    /// The newest block of each interval's list and how many events are in that block; -1 for none.
    private let heads: UnsafeMutablePointer<(block: Int32, count: Int32)>
    /// Intervals that have events, a bit each, and words of those bits that are not 0.
    private let occupied: UnsafeMutablePointer<UInt64>
    private let occupiedWords: UnsafeMutablePointer<UInt64>
    private var blocks: UnsafeMutablePointer<Item>
    /// The block after each, of the same list; -1 for none.
    private var nextBlocks: UnsafeMutablePointer<Int32>
    /// Blocks.
    private var capacity: Int
    private var freeBlock: Int32 = -1
    private var blockEnd: Int32 = 0
    private var wheelCount = 0
    private var far: EventHeap<Kind>
    private var serial: UInt64 = 0

    /// An empty queue with space for `capacity` events in the wheel. Its intervals have 2^`intervalShift` ns, and are best
    /// shorter than the quickest link; the default makes a wheel of a quarter of a second.
    init(capacity: Int = 1024, intervalShift: Int64 = 14) {
        precondition(intervalShift >= Self.sliceShift)
        shift = intervalShift
        self.capacity = max(capacity / Self.blockCount, 16)
        blocks = .allocate(capacity: self.capacity * Self.blockCount)
        nextBlocks = .allocate(capacity: self.capacity)
        heads = .allocate(capacity: Int(Self.intervalCount))
        heads.initialize(repeating: (-1, 0), count: Int(Self.intervalCount))
        let words = Int(Self.intervalCount) / 64
        occupied = .allocate(capacity: words)
        occupied.initialize(repeating: 0, count: words)
        occupiedWords = .allocate(capacity: words / 64)
        occupiedWords.initialize(repeating: 0, count: words / 64)
        far = EventHeap()
    }

    deinit {
        blocks.deallocate()
        nextBlocks.deallocate()
        heads.deallocate()
        occupied.deallocate()
        occupiedWords.deallocate()
    }

    /// Events pending.
    var count: Int { turn.count - next + wheelCount + far.count }

    /// How many events were ever put in.
    var totalCount: UInt64 { serial }

    /// Puts an event in; one for a time that is over comes next.
    @inline(__always)
    mutating func insert(_ kind: Kind, at time: Instant, target: Int32, cargo: Int32 = -1, extra: Int32 = 0) {
        let event = Item(time: time, serial: serial, kind: kind, target: target, cargo: cargo, extra: extra)
        serial &+= 1
        let interval = time.nanoseconds >> shift
        if interval <= cursor {
            insertIntoTurn(event)
        } else if interval &- cursor < Self.intervalCount {
            append(event, to: interval)
        } else {
            far.insert(event)
        }
    }

    @inline(__always)
    private mutating func append(_ event: Item, to interval: Int64) {
        let slot = Int(interval & (Self.intervalCount &- 1))
        if heads[slot].block < 0 || Int(heads[slot].count) == Self.blockCount { openBlock(slot) }
        let index = Int(heads[slot].block) &* Self.blockCount &+ Int(heads[slot].count)
        (blocks + index).initialize(to: event)
        heads[slot].count &+= 1
        wheelCount &+= 1
    }

    @inline(never)
    private mutating func openBlock(_ slot: Int) {
        let block: Int32
        if freeBlock >= 0 {
            block = freeBlock
            freeBlock = nextBlocks[Int(block)]
        } else {
            if Int(blockEnd) == capacity { grow() }
            block = blockEnd
            blockEnd &+= 1
        }
        (nextBlocks + Int(block)).initialize(to: heads[slot].block)
        heads[slot] = (block, 0)
        occupied[slot >> 6] |= 1 << UInt64(slot & 63)
        occupiedWords[slot >> 12] |= 1 << UInt64((slot >> 6) & 63)
    }

    private mutating func insertIntoTurn(_ event: Item) {
        // What is put in now mostly comes last of all in the interval.
        if turn.isEmpty || turn[turn.count &- 1] < event { return turn.append(event) }
        var low = next
        var high = turn.count
        while low < high {
            let middle = (low &+ high) / 2
            if turn[middle] < event { low = middle &+ 1 } else { high = middle }
        }
        turn.insert(event, at: low)
    }

    /// Takes the first event if it happens by `end`.
    @inline(__always)
    mutating func popFirst(through end: Instant = .distantFuture) -> Item? {
        if next == turn.count, !openNextInterval() { return nil }
        let first = turn[next]
        guard first.time <= end else { return nil }
        next &+= 1
        return first
    }

    /// The event that comes behind `distance` others, unless more are put in; `nil` when that is not known yet.
    @inline(__always)
    func peek(behind distance: Int) -> Item? { next &+ distance < turn.count ? turn[next &+ distance] : nil }

    /// Makes it the turn of the next interval that has events; false when there is none.
    @inline(never)
    private mutating func openNextInterval() -> Bool {
        let near = nextOccupied()
        let distant = far.first.map { $0.time.nanoseconds >> shift }
        guard let interval = near.map({ min($0, distant ?? .max) }) ?? distant else { return false }
        turn.removeAll(keepingCapacity: true)
        next = 0
        cursor = interval
        if near == interval { take(slot: Int(interval & (Self.intervalCount &- 1))) }
        while let event = far.first, event.time.nanoseconds >> shift == interval {
            turn.append(event)
            far.removeFirst()
        }
        if turn.count < Self.fewCount || sortBySlices() { sortFew() } else { turn.sort { $0 < $1 } }
        return true
    }

    private mutating func take(slot: Int) {
        var (block, count) = heads[slot]
        heads[slot] = (-1, 0)
        occupied[slot >> 6] &= ~(1 << UInt64(slot & 63))
        if occupied[slot >> 6] == 0 { occupiedWords[slot >> 12] &= ~(1 << UInt64((slot >> 6) & 63)) }
        while block >= 0 {
            let first = blocks + Int(block) &* Self.blockCount
            let next = nextBlocks[Int(block)]
            Prefetch.bytes(
                at: blocks + Int(next) &* Self.blockCount,
                byteCount: Self.blockCount * MemoryLayout<Item>.stride)
            turn.append(contentsOf: UnsafeBufferPointer(start: first, count: Int(count)))
            wheelCount &-= Int(count)
            nextBlocks[Int(block)] = freeBlock
            freeBlock = block
            block = next
            count = Int32(Self.blockCount)
        }
    }

    /// So many are sorted quickest by insertion.
    private static var fewCount: Int { 24 }
    /// An interval has 2^`sliceShift` slices.
    private static var sliceShift: Int64 { 9 }

    /// Sorts the turn by the slices of its interval, by counting; true when that leaves few out of order in each.
    private mutating func sortBySlices() -> Bool {
        let width = shift - Self.sliceShift
        var starts = InlineArray<512, Int32>(repeating: 0)
        func slice(_ event: Item) -> Int { Int(event.time.nanoseconds &>> width) & 511 }
        for event in turn { starts[slice(event)] &+= 1 }
        var sum: Int32 = 0
        for index in starts.indices {
            if starts[index] >= Self.fewCount { return false }
            (starts[index], sum) = (sum, sum &+ starts[index])
        }
        unsorted.removeAll(keepingCapacity: true)
        unsorted.append(contentsOf: turn)
        turn.withUnsafeMutableBufferPointer { [unsorted] sorted in
            for event in unsorted {
                sorted[Int(starts[slice(event)])] = event
                starts[slice(event)] &+= 1
            }
        }
        return true
    }

    private mutating func sortFew() {
        turn.withUnsafeMutableBufferPointer { events in
            var count = 1
            while count < events.count {
                let event = events[count]
                var slot = count
                while slot > 0, event < events[slot &- 1] {
                    events[slot] = events[slot &- 1]
                    slot &-= 1
                }
                events[slot] = event
                count &+= 1
            }
        }
    }

    /// The next interval of the wheel that has events.
    private func nextOccupied() -> Int64? {
        if wheelCount == 0 { return nil }
        let start = Int((cursor &+ 1) & (Self.intervalCount &- 1))
        let wordCount = Int(Self.intervalCount) >> 6
        var word = start >> 6
        var bits = occupied[word] & (UInt64.max << UInt64(start & 63))
        if bits == 0 {
            word = nextWord(after: word)
            bits = occupied[word]
            // Round the wheel: what is in the first word before the start comes last.
            if word == start >> 6 { bits &= ~(UInt64.max << UInt64(start & 63)) }
        }
        if bits == 0 { return nil }
        let slot = (word % wordCount) << 6 | bits.trailingZeroBitCount
        let distance = (slot &- start) & Int(Self.intervalCount &- 1)
        return cursor &+ 1 &+ Int64(distance)
    }

    /// The next word behind `word`, round the wheel, that has a bit; `word` itself when no other has.
    private func nextWord(after word: Int) -> Int {
        let groupCount = Int(Self.intervalCount) >> 12
        var group = word >> 6
        let within = UInt64(word & 63)
        var bits = within == 63 ? 0 : occupiedWords[group] & (UInt64.max << (within &+ 1))
        for _ in 0...groupCount {
            if bits != 0 { return group << 6 | bits.trailingZeroBitCount }
            group = group &+ 1 == groupCount ? 0 : group &+ 1
            bits = occupiedWords[group]
        }
        return word
    }

    private mutating func grow() {
        let larger = UnsafeMutablePointer<Item>.allocate(capacity: capacity * 2 * Self.blockCount)
        larger.moveInitialize(from: blocks, count: capacity * Self.blockCount)
        blocks.deallocate()
        blocks = larger
        let longer = UnsafeMutablePointer<Int32>.allocate(capacity: capacity * 2)
        longer.moveInitialize(from: nextBlocks, count: capacity)
        nextBlocks.deallocate()
        nextBlocks = longer
        capacity *= 2
    }
}
