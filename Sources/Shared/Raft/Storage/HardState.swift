/// The state that a member must never lose: the highest term that it has seen, and its vote in that term.
///
/// A vote must be durable before it is sent. Otherwise a member could vote again in the same term after a crash, and two leaders could be elected.
package struct HardState: Hashable, Sendable {
    package var term: Term
    package var vote: MemberID?

    package init(term: Term = 0, vote: MemberID? = nil) {
        self.term = term
        self.vote = vote
    }
}
