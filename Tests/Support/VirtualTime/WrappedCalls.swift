import CLinux
import FreshetCore

// Package.swift has the linker route these three functions of CLinux here (--wrap), in the test program only.

@_extern(c, "__real_clinux_monotonic_nanoseconds")
private func hostMonotonicTime() -> Int64

@_extern(c, "__real_clinux_realtime_nanoseconds")
func hostWallTime() -> Int64

@_extern(c, "__real_clinux_receive")
private func hostReceive(_ receiver: OpaquePointer, _ socket: Int32, _ limit: Int32) -> Int32

/// The virtual wall clock is so far ahead of the virtual monotonic clock.
private let wallOffset: Int64 = 1_800_000_000_000_000_000

/// The monotonic time of the current virtual clock, or else of the host.
@_cdecl("__wrap_clinux_monotonic_nanoseconds")
public func wrappedMonotonicTime() -> Int64 { VirtualClock.current?.now.nanoseconds ?? hostMonotonicTime() }

/// The wall-clock time of the current virtual clock, or else of the host.
@_cdecl("__wrap_clinux_realtime_nanoseconds")
public func wrappedWallTime() -> Int64 {
    guard let clock = VirtualClock.current else { return hostWallTime() }
    return clock.now.nanoseconds + wallOffset
}

/// Receives datagrams, and converts their timestamps to the current virtual clock.
@_cdecl("__wrap_clinux_receive")
public func wrappedReceive(_ receiver: OpaquePointer, _ socket: Int32, _ limit: Int32) -> Int32 {
    let count = hostReceive(receiver, socket, limit)
    guard count > 0, let clock = VirtualClock.current,
        let arrivals = UnsafeMutablePointer(mutating: clinux_receiver_arrivals(receiver))
    else { return count }
    for index in 0..<Int(count) where arrivals[index].realtime_nanoseconds != 0 {
        let time = clock.time(atHostTime: arrivals[index].realtime_nanoseconds)
        arrivals[index].realtime_nanoseconds = time.nanoseconds + wallOffset
    }
    return count
}
