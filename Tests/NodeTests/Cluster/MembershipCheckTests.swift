import Testing

@testable import NodeAdmin
@testable import kingbus_node

@Suite struct MembershipCheckTests {
    private let member = MembershipCheck(isAppliedMember: true, isLatestMember: true, appliedIndex: 40)
    /// It still reads the part of the log from before it was added, or has applied its own removal.
    private let stranger = MembershipCheck(isAppliedMember: false, isLatestMember: false, appliedIndex: 40)

    private func denial(appliedIndex: UInt64, isCurrent: Bool = false) -> MembershipCheck {
        MembershipCheck(isAppliedMember: false, isLatestMember: false, appliedIndex: appliedIndex, isCurrent: isCurrent)
    }

    @Test func `a member believes only a node that has applied at least as much`() {
        #expect(member.isRemoved(by: denial(appliedIndex: 41)))
        #expect(!member.isRemoved(by: denial(appliedIndex: 39)))
    }

    @Test func `a node that does not find itself in its log believes only an answer that a majority has confirmed`() {
        #expect(!stranger.isRemoved(by: denial(appliedIndex: 90)))
        #expect(stranger.isRemoved(by: denial(appliedIndex: 90, isCurrent: true)))
    }

    @Test func `a change that is not committed removes nobody`() {
        var (adding, removing) = (denial(appliedIndex: 90, isCurrent: true), denial(appliedIndex: 90, isCurrent: true))
        adding.isLatestMember = true
        removing.isAppliedMember = true
        for answer in [adding, removing] { #expect(!member.isRemoved(by: answer) && !stranger.isRemoved(by: answer)) }
    }

    @Test func `an error is not an answer`() {
        #expect(MembershipCheck(decoding: member.encoded()) == member)
        #expect(MembershipCheck(decoding: ForwardedAnswer.encode(.error(.badRequest("a node's request cannot be read")))) == nil)
        #expect(MembershipCheck(decoding: []) == nil)
    }
}
