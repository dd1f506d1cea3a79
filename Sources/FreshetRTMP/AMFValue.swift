/// A value of AMF0, the encoding of RTMP's commands and of FLV's metadata.
enum AMFValue: Equatable {
    /// A member of an object.
    struct Member: Equatable {
        let name: String
        let value: AMFValue
    }

    case number(Double)
    case flag(Bool)
    case text(String)
    /// Also an ECMA array or a typed object.
    case object([Member])
    case array([AMFValue])
    /// Also undefined, and a reference.
    case null

    /// Only so many bytes of a message are read.
    static let byteLimit = 64 << 10
    private static let depthLimit = 16

    /// An object with `members` in their order.
    init(_ members: KeyValuePairs<String, AMFValue>) {
        self = .object(members.map { Member(name: $0.key, value: $0.value) })
    }

    var text: String? { if case .text(let text) = self { text } else { nil } }
    var number: Double? { if case .number(let number) = self { number } else { nil } }
    var members: [Member] { if case .object(let members) = self { members } else { [] } }

    subscript(name: String) -> AMFValue? { members.first { $0.name == name }?.value }

    /// The values in `bytes`, up to the first that cannot be read.
    static func values(in bytes: ArraySlice<UInt8>) -> [AMFValue] {
        var (rest, values) = (bytes.prefix(byteLimit), [AMFValue]())
        while let value = read(&rest) { values.append(value) }
        return values
    }

    /// Removes one value from `input`; `nil` when it is damaged or nested too deeply.
    static func read(_ input: inout ArraySlice<UInt8>, depth: Int = 0) -> AMFValue? {
        guard depth < depthLimit, let marker = input.popFirst() else { return nil }
        switch marker {
        case 0: return readNumber(&input)
        case 1: return input.popFirst().map { .flag($0 != 0) }
        case 2: return readText(&input, lengthByteCount: 2).map(AMFValue.text)
        case 3: return readObject(&input, depth: depth)
        case 5, 6, 13: return .null
        case 7: return input.take(2).map { _ in .null }
        case 8: return input.take(4) == nil ? nil : readObject(&input, depth: depth)
        case 10:
            guard let count = input.takeNumber(byteCount: 4) else { return nil }
            var items: [AMFValue] = []
            for _ in 0..<count {
                guard let item = read(&input, depth: depth + 1) else { return nil }
                items.append(item)
            }
            return .array(items)
        case 11:
            let date = readNumber(&input)
            return input.take(2) == nil ? nil : date
        case 12, 15: return readText(&input, lengthByteCount: 4).map(AMFValue.text)
        case 16: return readText(&input, lengthByteCount: 2) == nil ? nil : readObject(&input, depth: depth)
        case 17: return readAMF3(&input)
        default: return nil
        }
    }

    private static func readNumber(_ input: inout ArraySlice<UInt8>) -> AMFValue? {
        input.take(8).map { .number(Double(bitPattern: $0.reduce(0) { $0 << 8 | UInt64($1) })) }
    }

    private static func readText(_ input: inout ArraySlice<UInt8>, lengthByteCount: Int) -> String? {
        guard let length = input.takeNumber(byteCount: lengthByteCount) else { return nil }
        return input.take(Int(length)).map { String(decoding: $0, as: UTF8.self) }
    }

    private static func readObject(_ input: inout ArraySlice<UInt8>, depth: Int) -> AMFValue? {
        var members: [Member] = []
        // Some encoders leave out the end of the last object.
        while !input.isEmpty {
            guard let name = readText(&input, lengthByteCount: 2) else { return nil }
            if name.isEmpty, input.first == 9 {
                input = input.dropFirst()
                break
            }
            guard let value = read(&input, depth: depth + 1) else { return nil }
            members.append(Member(name: name, value: value))
        }
        return .object(members)
    }

    /// The simple values of AMF3, which are all that the commands after `connect` have.
    private static func readAMF3(_ input: inout ArraySlice<UInt8>) -> AMFValue? {
        func readU29() -> Int? {
            var value = 0
            for index in 0..<4 {
                guard let byte = input.popFirst() else { return nil }
                value = index == 3 ? value << 8 | Int(byte) : value << 7 | Int(byte & 0x7F)
                if byte < 0x80 { break }
            }
            return value
        }
        switch input.popFirst() {
        case 0, 1: return .null
        case 2: return .flag(false)
        case 3: return .flag(true)
        case 4: return readU29().map { .number(Double(($0 << 35) >> 35)) }
        case 5: return readNumber(&input)
        case 6:
            guard let head = readU29(), head & 1 == 1 else { return nil }
            return input.take(head >> 1).map { .text(String(decoding: $0, as: UTF8.self)) }
        default: return nil
        }
    }

    /// Appends its encoding. The names of members have less than 64 KiB.
    func write(into bytes: inout [UInt8]) {
        switch self {
        case .number(let number):
            bytes.append(0)
            bytes.append(number.bitPattern, byteCount: 8)
        case .flag(let isSet): bytes += [1, isSet ? 1 : 0]
        case .text(let text):
            let isLong = text.utf8.count > 0xFFFF
            bytes.append(isLong ? 12 : 2)
            bytes.append(text.utf8.count, byteCount: isLong ? 4 : 2)
            bytes += text.utf8
        case .object(let members):
            bytes.append(3)
            for member in members {
                bytes.append(member.name.utf8.count, byteCount: 2)
                bytes += member.name.utf8
                member.value.write(into: &bytes)
            }
            bytes += [0, 0, 9]
        case .array(let items):
            bytes.append(10)
            bytes.append(items.count, byteCount: 4)
            for item in items { item.write(into: &bytes) }
        case .null: bytes.append(5)
        }
    }
}
