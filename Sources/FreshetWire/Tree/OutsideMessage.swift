/// Where a member's datagrams come from, as the coordinator's reflectors saw it and as they vouch for with their cookies.
public struct OutsideMessage: Equatable, Sendable {
    /// What one reflector saw.
    public struct Seen: Equatable, Sendable {
        /// Which of `welcome`'s reflectors it was.
        public var reflector: UInt8
        /// The address.
        public var address: PeerAddress
        /// The reflector's tag.
        public var cookie: UInt64

        /// `reflector` saw `address`.
        public init(reflector: UInt8, address: PeerAddress, cookie: UInt64) {
            self.reflector = reflector
            self.address = address
            self.cookie = cookie
        }
    }

    /// What each reflector that answered saw; empty when none did.
    public var seen: [Seen] = []

    /// A message of nothing.
    public init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        for object in try fields.objects("seen", countLimit: 4) {
            let address = try object.address(try object.string("address", byteCountLimit: 64))
            let reflector: UInt8 = try object.integer("mirror", in: 0...3)
            seen.append(Seen(reflector: reflector, address: address, cookie: try object.word("cookie")))
        }
    }

    func write(into writer: inout JSONWriter) {
        writer.array("seen") { writer in
            for one in seen {
                writer.object { writer in
                    writer.member("mirror", one.reflector)
                    writer.member("address", one.address.description)
                    writer.member("cookie", word: one.cookie)
                }
            }
        }
    }
}
