import FreshetCore
import Testing

@testable import FreshetMedia

struct WorkerThreadTests {
    private final class Resource: Sendable {}

    @Test(arguments: ["wait", "success", "failure"])
    func `ended work is released with its owner, so its file can be reserved again`(_ end: String) throws {
        var lateCount = 0
        for _ in 0..<500 {
            weak var held: Resource?
            do {
                let resource = Resource()
                held = resource
                let worker = try WorkerThread { () throws(StageError) in
                    withExtendedLifetime(resource) {}
                    if end == "failure" { throw .failure("the disk is full") }
                }
                if end == "wait" {
                    worker.wait()
                } else {
                    let hasEnded = try? worker.hasEnded(waiting: 60_000)
                    try #require(hasEnded == (end == "success" ? true : nil))
                }
            }
            if held != nil { lateCount += 1 }
        }
        #expect(lateCount == 0)
    }
}
