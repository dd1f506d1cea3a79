import Synchronization
import TestSupport

private let blockNumber = Atomic(0)

/// The first of eight UDP ports that are free, and that no other test of this process gets. The port before them is
/// reserved too. All are below those of `Place` and those that the kernel assigns.
func freePort() -> UInt16 {
    let blockCount = 1000
    for _ in 0..<blockCount {
        let number = blockNumber.wrappingAdd(1, ordering: .relaxed).oldValue
        let port = 10_002 + number % blockCount * 10
        if portsOfOtherPrograms.isDisjoint(with: port - 1..<port + 8) { return UInt16(port) }
    }
    fatalError("other programs hold the UDP ports from 10000 to 19999")
}
