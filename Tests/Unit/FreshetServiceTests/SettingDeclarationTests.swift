import FreshetCore
import FreshetEngine
import FreshetGateway
import Testing

@testable import FreshetService

/// What is declared is what is read. `Settings` itself asserts that nothing else is read.
@Suite struct SettingDeclarationTests {
    /// Service files in which a setting can take the place of `%`.
    private static let places: [(String, [SettingDeclaration])] = [
        ("{ % }", .service),
        ("{ tls: { % } }", .tls),
        ("{ publish: { srt: 8890, % } }", .publish),
        ("{ udpxy: { groups: '239.1.1.1', % } }", .udpxy),
        ("{ api: { % } }", .api),
        ("{ sites: { a: { subnets: '10.0.0.0/8', % } } }", .site),
        ("{ channels: { a: { source: 'rtp://239.1.1.1:5004', % } } }", .channel + .channelOptions),
    ]

    @Test(arguments: places.indices) func `every declared setting is known`(index: Int) {
        let (file, settings) = Self.places[index]
        func isKnown(_ name: String) -> Bool {
            do { _ = try configuration(file.replacing("%", with: "'\(name)': '1'")) } catch {
                return !"\(error)".contains("has no setting '\(name)'")
            }
            return true
        }
        #expect(settings.map(\.name).filter { !isKnown($0) } == [])
        #expect(!isKnown("nonsense"))
    }

    @Test(arguments: places.indices) func `writing a declared default changes nothing`(index: Int) throws {
        let (file, settings) = Self.places[index]
        for setting in settings {
            guard let text = setting.defaultText else { continue }
            let value = Bool(text) == nil ? "'\(text)'" : text
            let written = try effect(of: file.replacing("%", with: "'\(setting.name)': \(value)"))
            #expect(try effect(of: file.replacing("%", with: "")) == written, "\(setting.name)")
        }
    }

    private func effect(of file: String) throws -> String {
        let read = try configuration(file)
        let values: [Any?] = [
            read.listen, read.threadCount, read.publish, read.access, read.clientLimit,
            read.browserTranscodeLimit, read.logFormat,
            read.logLevel,
            read.udpxy?.groupLimit, read.sites.table.sites,
            read.channels.map { ($0.stagesText, $0.linger, $0.plan.hasPeers) },
        ]
        return "\(values)"
    }
}
