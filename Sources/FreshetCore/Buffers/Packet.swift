/// A piece of the stream: up to 1984 bytes and their ``PacketInfo``. With MPEG-TS, that is usually seven TS packets.
///
/// A packet is a move-only handle to a reference-counted buffer of a ``PacketPool``. The buffer returns to the pool when
/// its last handle is dropped. Passing a packet on copies no bytes.
///
/// - To read, use ``bytes`` or ``forEachTSPacket(_:)``.
/// - To write, take the packet with ``StageContext/takeWritable(from:)``. The branches of a `tee` share buffers, and
///   writing to a shared one traps.
/// - To make one, call ``StageContext/allocate()`` and ``append(_:)``. A filter copies ``info`` from its input.
///
/// A packet must stay on its stage's thread. The engine moves packets between threads.
public struct Packet: ~Copyable {
    @usableFromInline let slot: UnsafeMutablePointer<SlotHeader>
    @usableFromInline var start: UInt32
    @usableFromInline var length: UInt32

    @usableFromInline init(slot: UnsafeMutablePointer<SlotHeader>, start: UInt32, byteCount: UInt32) {
        self.slot = slot
        self.start = start
        self.length = byteCount
    }

    @inlinable deinit {
        slot.pointee.referenceCount &-= 1
        if slot.pointee.referenceCount == 0 {
            slot.pointee.pool._withUnsafeGuaranteedRef { $0.reclaim(slot) }
        }
    }

    /// A second handle to the same bytes. Neither may write while both exist.
    @inlinable public func share() -> Packet {
        slot.pointee.referenceCount &+= 1
        return Packet(slot: slot, start: start, byteCount: length)
    }

    /// A packet of `pool` with the same bytes, info and attachment; `nil` when the pool is empty.
    @usableFromInline func copy(from pool: PacketPool) -> Packet? {
        guard var copy = pool.allocate() else { return nil }
        // A received datagram may have used its buffer's headroom.
        copy.start = min(copy.start, UInt32(truncatingIfNeeded: copy.slotByteCount - byteCount))
        copy.append(bytes)
        copy.info = info
        guard let attachment = unsafeAttachment else { return copy }
        copy.slot.pointee.attachment = slot.pointee.duplicateAttachment?(attachment)
        copy.slot.pointee.releaseAttachment = slot.pointee.releaseAttachment
        copy.slot.pointee.duplicateAttachment = slot.pointee.duplicateAttachment
        return copy
    }

    /// True when no other handle shares the buffer, so that this one may write.
    @inlinable public var isUnique: Bool { slot.pointee.referenceCount == 1 }

    /// How many bytes the packet has.
    @inlinable public var byteCount: Int { Int(length) }

    /// The slot's first byte.
    @inlinable var storage: UnsafeMutableRawPointer {
        UnsafeMutableRawPointer(slot) + PacketPool.headerByteCount
    }

    /// The packet's first byte.
    @inlinable var first: UnsafeRawPointer { UnsafeRawPointer(storage) + Int(start) }

    /// The slot's capacity, headroom included.
    @inlinable var slotByteCount: Int { slot.pointee.pool._withUnsafeGuaranteedRef { $0.slotByteCount } }

    /// The packet's times, sequence number and flags. All handles share them, so set them only while ``isUnique``.
    @inlinable public var info: PacketInfo {
        get { slot.pointee.info }
        nonmutating _modify { yield &slot.pointee.info }
    }

    /// The packet's bytes.
    public var bytes: RawSpan {
        @_lifetime(borrow self)
        @inlinable get {
            let span = RawSpan(_unsafeStart: first, byteCount: Int(length))
            return _overrideLifetime(span, borrowing: self)
        }
    }

    /// The packet's bytes as a raw pointer, for system calls. It is valid as long as the packet.
    @inlinable public var unsafeBytes: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: first, count: Int(length))
    }

    /// The buffer from the packet's first byte to its end, for a system call that fills it. Call ``setByteCount(_:)``
    /// afterwards. Traps when the packet is shared.
    @inlinable public var unsafeWritableBytes: UnsafeMutableRawBufferPointer {
        precondition(isUnique, "a shared packet is never written")
        return UnsafeMutableRawBufferPointer(start: storage + Int(start), count: slotByteCount - Int(start))
    }

    /// Sets the number of bytes after they were written. Traps past the buffer's end.
    @inlinable public mutating func setByteCount(_ byteCount: Int) {
        precondition(byteCount >= 0 && Int(start) + byteCount <= slotByteCount)
        length = UInt32(truncatingIfNeeded: byteCount)
    }

    /// How many bytes can still be appended.
    @inlinable public var spareByteCount: Int { slotByteCount - Int(start) - Int(length) }

    /// How many bytes can still be prepended.
    @inlinable public var headroomByteCount: Int { Int(start) }

    /// Appends `bytes`; traps when they do not fit or the packet is shared.
    @inlinable public mutating func append(_ bytes: RawSpan) {
        precondition(isUnique, "a shared packet is never written")
        precondition(bytes.byteCount <= spareByteCount)
        let end = storage + Int(start) + Int(length)
        bytes.withUnsafeBytes { source in
            if let base = source.baseAddress { end.copyMemory(from: base, byteCount: source.count) }
        }
        length &+= UInt32(truncatingIfNeeded: bytes.byteCount)
    }

    /// Lets `body` write to `byteCount` new bytes at the end; they start as zeros.
    @inlinable public mutating func append(byteCount: Int, _ body: (inout MutableRawSpan) -> Void) {
        precondition(isUnique, "a shared packet is never written")
        precondition(byteCount >= 0 && byteCount <= spareByteCount)
        let end = storage + Int(start) + Int(length)
        end.initializeMemory(as: UInt8.self, repeating: 0, count: byteCount)
        var span = MutableRawSpan(_unsafeStart: end, byteCount: byteCount)
        body(&span)
        length &+= UInt32(truncatingIfNeeded: byteCount)
    }

    /// Puts `byteCount` new bytes in front, from the headroom, for `body` to write. Traps without that much
    /// headroom.
    @inlinable public mutating func prepend(byteCount: Int, _ body: (inout MutableRawSpan) -> Void) {
        precondition(isUnique, "a shared packet is never written")
        precondition(byteCount >= 0 && byteCount <= Int(start))
        start &-= UInt32(truncatingIfNeeded: byteCount)
        length &+= UInt32(truncatingIfNeeded: byteCount)
        var span = MutableRawSpan(_unsafeStart: storage + Int(start), byteCount: byteCount)
        body(&span)
    }

    /// Lets `body` change the packet's bytes in place; traps when the packet is shared.
    @inlinable public mutating func modify(_ body: (inout MutableRawSpan) -> Void) {
        precondition(isUnique, "a shared packet is never written")
        var span = MutableRawSpan(_unsafeStart: storage + Int(start), byteCount: Int(length))
        body(&span)
    }

    /// Removes `byteCount` bytes from the front, such as a header. This writes nothing, so the packet may be shared.
    @inlinable public mutating func removeFirst(_ byteCount: Int) {
        precondition(byteCount >= 0 && byteCount <= Int(length))
        start &+= UInt32(truncatingIfNeeded: byteCount)
        length &-= UInt32(truncatingIfNeeded: byteCount)
    }

    /// Removes `byteCount` bytes from the end. The packet may be shared.
    @inlinable public mutating func removeLast(_ byteCount: Int) {
        precondition(byteCount >= 0 && byteCount <= Int(length))
        length &-= UInt32(truncatingIfNeeded: byteCount)
    }

    /// An object that travels with the packet, such as a coded frame that FFmpeg owns.
    @inlinable public var unsafeAttachment: UnsafeMutableRawPointer? { slot.pointee.attachment }

    /// Releases an attachment.
    public typealias AttachmentRelease = @convention(c) (UnsafeMutableRawPointer) -> Void
    /// Duplicates an attachment; `nil` when there is no memory.
    public typealias AttachmentDuplication =
        @convention(c) (UnsafeMutableRawPointer) -> UnsafeMutableRawPointer?

    /// Attaches `attachment`. `release` is called with it when the last handle is dropped, and `duplicate` when a shared
    /// packet is copied.
    @inlinable public mutating func unsafeAttach(
        _ attachment: UnsafeMutableRawPointer, release: AttachmentRelease, duplicate: AttachmentDuplication
    ) {
        precondition(isUnique && slot.pointee.attachment == nil)
        slot.pointee.attachment = attachment
        slot.pointee.releaseAttachment = release
        slot.pointee.duplicateAttachment = duplicate
    }

    /// Takes the attachment and its release function back out; the caller owns it now. `nil` when there is
    /// none or others share the packet.
    @inlinable public mutating func unsafeDetach() -> (
        attachment: UnsafeMutableRawPointer, release: AttachmentRelease
    )? {
        guard isUnique, let attachment = slot.pointee.attachment, let release = slot.pointee.releaseAttachment
        else {
            return nil
        }
        slot.pointee.attachment = nil
        slot.pointee.releaseAttachment = nil
        return (attachment, release)
    }
}
