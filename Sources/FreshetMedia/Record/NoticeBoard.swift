import Glibc

/// What a worker wants the pipeline's own thread to know.
final class NoticeBoard: @unchecked Sendable {
    // Safe to share: every access to the state below is made with the mutex held.
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private var notices: [String] = []
    private var isComplete = false
    private var files: [RecordedFile] = []

    /// An empty board.
    init() { pthread_mutex_init(mutex, nil) }

    deinit {
        pthread_mutex_destroy(mutex)
        mutex.deallocate()
    }

    /// Adds notices.
    func post(_ more: [String]) {
        pthread_mutex_lock(mutex)
        notices += more
        pthread_mutex_unlock(mutex)
    }

    /// Adds a file that is complete.
    func post(_ file: RecordedFile) {
        pthread_mutex_lock(mutex)
        files.append(file)
        pthread_mutex_unlock(mutex)
    }

    /// The files since the last call.
    func takeFiles() -> [RecordedFile] {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        let taken = files
        files = []
        return taken
    }

    /// The work has all it wanted.
    func markComplete() {
        pthread_mutex_lock(mutex)
        isComplete = true
        pthread_mutex_unlock(mutex)
    }

    /// The notices since the last call, and whether the work is complete.
    func take() -> (notices: [String], isComplete: Bool) {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        let taken = notices
        notices = []
        return (taken, isComplete)
    }
}
