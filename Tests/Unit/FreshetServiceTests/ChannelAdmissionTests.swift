import FreshetCore
import FreshetNet
import Testing

@testable import FreshetService

@Suite struct ChannelAdmissionTests {
    /// A process in which each channel opens seven descriptors as it starts.
    private final class Process {
        var usage = ProcessUsage(descriptors: (10, .max), memory: (0, .max), addressSpace: (0, .max))
        var claims: [ChannelAdmission.Claim] = []
        var (now, readCount) = (Instant.zero, 0)
        lazy var admission = ChannelAdmission { [unowned self] _ in
            readCount += 1
            return usage
        }

        /// Starts channels until one is refused, and returns why.
        func fill(bufferByteCount: Int = 1 << 20, hasRun: Bool = false) -> String? {
            var starting: [ChannelAdmission.Claim] = []
            defer { claims += starting }
            while claims.count + starting.count < 1000 {
                switch admission.decide(bufferByteCount: bufferByteCount, hasRun: hasRun, at: now) {
                case .admitted(let claim): starting.append(claim)
                case .refused(let reason): return reason
                case .postponed(let time):
                    for claim in starting { claim.noteStarted() }
                    usage.descriptors.used += 7 * starting.count
                    usage.addressSpace.used += starting.count * (40 << 20)
                    (claims, starting, now) = (claims + starting, [], time)
                }
            }
            return nil
        }
    }

    @Test func `without limits all start at once, on one reading`() {
        let process = Process()
        #expect(process.fill() == nil && process.readCount == 1)
    }

    @Test func `descriptors are left for clients, and a channel that restarts may take them`() {
        let process = Process()
        process.usage.descriptors.limit = 1024
        #expect(process.fill()?.contains("limit of 1024 open files") == true)
        #expect((1024 - 128 - 32...1024 - 128).contains(process.usage.descriptors.used))
        let count = process.claims.count
        #expect(process.fill(hasRun: true) != nil && process.claims.count > count)
        #expect(process.usage.descriptors.used <= 1024)
    }

    @Test func `buffers count before they fill, and until their channel stops`() {
        let process = Process()
        process.usage.memory.limit = 256 << 20
        #expect(process.fill(bufferByteCount: 20 << 20)?.contains("limit of 256 MiB of memory") == true)
        #expect(process.claims.count == 10)
        process.claims.removeLast(2)
        #expect(process.fill(bufferByteCount: 20 << 20) != nil && process.claims.count == 10)
    }

    @Test func `memory in use counts where it is more`() {
        let process = Process()
        process.usage.memory = (230 << 20, 256 << 20)
        #expect(process.fill() != nil && process.claims.isEmpty)
    }

    @Test func `address space is a limit too`() {
        let process = Process()
        process.usage.addressSpace = (500 << 20, 2048 << 20)
        #expect(process.fill()?.contains("2048 MiB of address space") == true)
        #expect(process.claims.count > 20 && process.usage.addressSpace.used <= (2048 - 128) << 20)
    }

    @Test func `remuxers and channels share the memory, until a remuxer ends`() throws {
        let process = Process()
        process.usage.memory.limit = 256 << 20
        func admit() throws(StageError) -> any Sendable {
            try process.admission.admitRemuxer(byteCount: 100 << 20, at: .zero)
        }
        var remuxers = [try admit(), try admit()]
        let error = #expect(throws: StageError.self) { try admit() }
        #expect(error?.message.contains("256 MiB of memory") == true)
        #expect(process.fill(bufferByteCount: 20 << 20) != nil && process.claims.isEmpty)
        remuxers.removeLast()
        #expect(process.fill(bufferByteCount: 20 << 20) != nil && process.claims.count == 5)
        withExtendedLifetime(remuxers) {}
    }

    @Test func `remuxers that start together count before the address space shows them`() {
        let process = Process()
        process.usage.addressSpace = (1400 << 20, 2048 << 20)
        let admitted = [0, 0, 0, 0, 2].map {
            (try? process.admission.admitRemuxer(byteCount: 0, at: .zero + .seconds($0))) != nil
        }
        #expect(admitted == [true, true, true, false, true])
    }
}
