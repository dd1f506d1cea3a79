internal import Glibc

/// An object for the calling thread, which has it while a closure runs.
package struct ThreadLocal<Value: AnyObject>: Sendable {
    private var key = pthread_key_t()

    /// A variable without a value on any thread. Its key is never deleted, so keep it in a static property.
    package init() { pthread_key_create(&key, nil) }

    /// The calling thread's value.
    package var value: Value? {
        pthread_getspecific(key).map { Unmanaged<Value>.fromOpaque($0).takeUnretainedValue() }
    }

    /// Runs `body` with `value` as the calling thread's.
    package func with<Made, Failure>(_ value: Value, _ body: () throws(Failure) -> Made) throws(Failure)
        -> Made
    {
        let outer = pthread_getspecific(key)
        pthread_setspecific(key, Unmanaged.passUnretained(value).toOpaque())
        defer { withExtendedLifetime(value) { _ = pthread_setspecific(key, outer) } }
        return try body()
    }
}
