/// Compares secrets without libsodium, which fixed tokens and stream keys do not require.
package enum ConstantTime {
    /// True when both texts have the same bytes. The number of comparisons depends only on the length of `given`.
    package static func matches(_ given: String, secret: String) -> Bool {
        // The extra byte gives an empty secret something to compare with.
        let bytes = Array(secret.utf8) + [0]
        var difference = given.utf8.count ^ secret.utf8.count
        for (index, byte) in given.utf8.enumerated() { difference |= Int(byte ^ bytes[index % bytes.count]) }
        return difference == 0
    }
}
