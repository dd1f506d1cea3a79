package import FreshetCore
internal import Glibc

extension WallTime {
    /// The time so many `milliseconds` after 1970.
    package init(milliseconds: Int64) {
        self.init(nanoseconds: min(milliseconds, .max / 1_000_000) * 1_000_000)
    }

    /// Whole milliseconds since 1970.
    package var milliseconds: Int64 { nanoseconds / 1_000_000 }

    /// Reads a time of RFC 3339 from 1970 to 2199, whose seconds may be left out. One that
    /// `isLocalByDefault` needs no zone. An error calls the value `name`.
    package init(parsing text: String, name: String, isLocalByDefault: Bool = false) throws(StageError) {
        var rest = Array(text.utf8)[...]
        func take(_ marks: String) -> Bool {
            guard let first = rest.first, marks.utf8.contains(first) else { return false }
            rest.removeFirst()
            return true
        }
        func digits(atMost count: Int = .max) -> ArraySlice<UInt8> {
            let digits = rest.prefix(count).prefix { $0 &- UInt8(ascii: "0") < 10 }
            rest = rest.dropFirst(digits.count)
            return digits
        }
        func number(_ range: ClosedRange<Int32>) -> Int32? {
            let count = String(range.upperBound).count
            let text = String(decoding: digits(atMost: count), as: UTF8.self)
            return Int32(text).flatMap { text.count == count && range.contains($0) ? $0 : nil }
        }
        func offsetMinutes() -> Int32? {
            if take("Zz") { return 0 }
            let sign: Int32 = rest.first == UInt8(ascii: "-") ? -1 : 1
            // A form sends a plus sign that was not encoded as a space.
            guard take("+- "), let hours = number(0...23) else { return nil }
            // The command `date` writes an offset without its colon.
            _ = take(":")
            return number(0...59).map { sign * (hours * 60 + $0) }
        }
        var refusal: StageError {
            .usage(
                "\(name) must be a time with its zone, such as 2030-05-17T14:30:00Z or 2030-05-17T16:30:00+02:00"
                    + (text.isEmpty ? "" : ", not '\(text.prefix(40))'"))
        }
        guard let year = number(1970...2199), take("-"), let month = number(1...12), take("-"),
            let day = number(1...31), take("Tt "), let hour = number(0...23), take(":"),
            let minute = number(0...59),
            let second = take(":") ? number(0...60) : 0
        else { throw refusal }
        let fraction = (take(".") ? digits() + "000".utf8 : []).prefix(3)
        var date = tm()
        date.tm_year = year - 1900
        date.tm_mon = month - 1
        date.tm_mday = day
        let midnight = Int64(timegm(&date))
        // A day that its month lacks has become one of the next month.
        guard date.tm_mday == day else { throw refusal }
        (date.tm_hour, date.tm_min, date.tm_sec, date.tm_isdst) = (hour, minute, second, -1)
        let local = isLocalByDefault && rest.isEmpty ? Int64(mktime(&date)) : nil
        let zoned = offsetMinutes().map { midnight + Int64((hour * 60 + minute - $0) * 60 + second) }
        guard let seconds = (local ?? zoned).map({ max(0, $0) }), rest.isEmpty else { throw refusal }
        self.init(milliseconds: seconds * 1000 + (Int64(String(decoding: fraction, as: UTF8.self)) ?? 0))
    }
}
