import FreshetCore
import Testing

@testable import FreshetNet

@Suite struct ControlAdmissionTests {
    private func admission(_ limits: ControlServerLimits = .init(), openFileLimit: Int = 1 << 19)
        -> ControlAdmission
    {
        ControlAdmission(limits, descriptors: DescriptorBudget { (used: 1, limit: openFileLimit) })
    }

    /// How many connections `host` gets before its first refusal.
    private func fill(_ admission: inout ControlAdmission, from host: String) throws -> Int {
        let address = try #require(SocketAddress(host, port: 1))
        var count = 0
        while admission.admit(address, descriptor: 0, at: .zero) { count += 1 }
        return count
    }

    @Test(arguments: [(1 << 19, 13_108, 2621, "share of 16384"), (1024, 768, 154, "ulimit -n")])
    func `an office behind one address is admitted, and leaves connections for others`(
        openFileLimit: Int, officeCount: Int, otherCount: Int, words: String
    ) throws {
        var admission = admission(openFileLimit: openFileLimit)
        #expect(try fill(&admission, from: "192.0.2.1") == officeCount)
        #expect(try fill(&admission, from: "192.0.2.2") == otherCount)
        let warning = admission.nextWarning(at: .zero) ?? ""
        #expect(warning.contains("refused 2 connections") && warning.contains("192.0.2.2"))
        #expect(warning.contains(words))
    }

    @Test(arguments: [3, 10])
    func `a limit for each address holds as it is given`(perAddress: Int) throws {
        var limits = ControlServerLimits()
        limits.connectionCount = 10
        limits.connectionsPerAddress = perAddress
        var admission = admission(limits)
        #expect(try fill(&admission, from: "192.0.2.1") == perAddress)
        admission.release(try #require(SocketAddress("192.0.2.1", port: 2)))
        #expect(try fill(&admission, from: "192.0.2.1") == 1)
    }
}
