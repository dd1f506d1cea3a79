extension UInt64 {
    /// The largest number whose square is not above this one.
    ///
    /// The processor's root of the nearest floating-point number (IEEE 754 rounds it alike everywhere) is off by one at
    /// most, which is put right in integers: the same on every machine.
    @inlinable public var squareRoot: UInt64 {
        var root = Swift.min(UInt64(Double(self).squareRoot()), 0xFFFF_FFFF)
        if root &* root > self { root &-= 1 }
        if root < 0xFFFF_FFFF, (root &+ 1) &* (root &+ 1) <= self { root &+= 1 }
        return root
    }
}
