import FreshetCore
import Testing

@testable import FreshetNet

@Suite struct DescriptorBudgetTests {
    @Test func `connections get what the process leaves below the last sixteenth`() {
        var budget = DescriptorBudget { (used: 130, limit: 1024) }
        budget.update(connectionCount: 30, at: .zero)
        #expect(budget.capacity == 1024 - 64 - 100)
    }

    @Test func `a high descriptor lowers the budget until the next count`() {
        var budget = DescriptorBudget { (used: 100, limit: 1024) }
        budget.update(connectionCount: 0, at: .zero)
        budget.noteAccepted(900, connectionCount: 1)
        budget.update(connectionCount: 0, at: .zero + .milliseconds(999))
        #expect(budget.capacity == 60)
        budget.update(connectionCount: 0, at: .zero + .seconds(1))
        #expect(budget.capacity == 860)
    }
}
