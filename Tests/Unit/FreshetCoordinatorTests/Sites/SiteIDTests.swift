import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SiteIDTests {
    @Test(arguments: [
        ("10.1.2.3:5", "10.1.2.0/24", "10.1.2.0/24"), ("192.0.2.7:5", "192.0.2.7", "other"),
        ("[fd00:0:1::9]:5", "fd00:0:1::/64", "fd00:0:1::/64"),
        ("[2001:db8:1:2::9]:5", "2001:db8:1:2::/64", "other"),
    ])
    func `an address gives a site, and only a private one is a label`(
        address: String, name: String, label: String
    ) throws {
        let site = SiteID(of: try #require(PeerAddress(address)))
        #expect(site.description == name && site.label == label)
    }
}
