// Tells ThreadSanitizer about the contended paths of Synchronization.Mutex.
//
// The uncontended paths are inlined atomics, which it sees. The contended ones are futex calls in the uninstrumented
// libswiftSynchronization, so it would report accesses under a contended lock as races. Tests/System/Scripts/races has the
// linker route those calls here. A suppression would also hide the real races of code that takes a lock.
#include <sanitizer/tsan_interface.h>
#include <stdbool.h>
#include <stdint.h>

#define SWIFT __attribute__((swiftcall))
// The address of the handle, which is also that of its atomic word.
#define SELF __attribute__((swift_context))
#define REAL(name) __asm__("__real_$s15Synchronization12_MutexHandleV" name)
#define WRAP(name) __asm__("__wrap_$s15Synchronization12_MutexHandleV" name)

SWIFT void real_lock(uint32_t thread, SELF void *handle) REAL("9_lockSlowyys6UInt32VF");
SWIFT void lock(uint32_t thread, SELF void *handle) WRAP("9_lockSlowyys6UInt32VF");
SWIFT bool real_try_lock(SELF void *handle) REAL("12_tryLockSlowSbyF");
SWIFT bool try_lock(SELF void *handle) WRAP("12_tryLockSlowSbyF");
SWIFT void real_unlock(SELF void *handle) REAL("11_unlockSlowyyF");
SWIFT void unlock(SELF void *handle) WRAP("11_unlockSlowyyF");

SWIFT void lock(uint32_t thread, SELF void *handle) {
    real_lock(thread, handle);
    __tsan_acquire(handle);
}

SWIFT bool try_lock(SELF void *handle) {
    bool is_locked = real_try_lock(handle);
    if (is_locked) __tsan_acquire(handle);
    return is_locked;
}

SWIFT void unlock(SELF void *handle) {
    __tsan_release(handle);
    real_unlock(handle);
}
