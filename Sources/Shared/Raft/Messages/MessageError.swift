/// Why a message was refused. No correct member sends such a message, and it has changed nothing.
package enum MessageError: Error, Hashable, Sendable {
    /// The message is for another member, or for another incarnation of this one.
    case notForThisMember(MemberID)
    /// A field is out of its range or contradicts another.
    case malformed
    /// The message acknowledges an entry that does not exist.
    case impossibleIndex(LogIndex)
    /// There are two leaders in one term.
    case secondLeader(MemberID, term: Term)
    /// The message contradicts entries that are committed here. The logs have diverged, and the caller must stop the node.
    case contradictsCommitted(LogPosition)
}

extension Message {
    /// Terms and indexes must be smaller than this, so that adding to them never overflows.
    static let maxNumber: UInt64 = 1 << 62

    /// Checks everything that does not depend on the receiver's state.
    func checkForm() throws(MessageError) {
        guard term > 0, term < Message.maxNumber else { throw .malformed }
        switch body {
        case .append(let append): try append.checkForm(term: term)
        case .voteRequest(let request):
            guard request.last.isInRange, request.last.term <= term else { throw .malformed }
        case .appendRejected(let rejection):
            guard rejection.index < Message.maxNumber, rejection.hint.isInRange else { throw .malformed }
        case .appendAccepted(let index), .heartbeat(let index, _), .commit(let index), .offer(let index), .readIndexResponse(_, let index):
            guard index < Message.maxNumber else { throw .malformed }
        case .voteResponse, .heartbeatResponse, .staleTerm, .timeoutNow, .readIndex: break
        }
    }
}

extension LogPosition {
    fileprivate var isInRange: Bool { index < Message.maxNumber && term < Message.maxNumber && (index == 0) == (term == 0) }
}

extension Append {
    fileprivate func checkForm(term: Term) throws(MessageError) {
        guard previous.isInRange, commitIndex < Message.maxNumber else { throw .malformed }
        if isSnapshot { guard previous.index > 0, entries.count == 1, commitIndex > previous.index else { throw .malformed } }
        var before = previous.term
        for entry in entries {
            guard entry.term >= max(before, 1), entry.term <= term, entry.byteCount >= 0 else { throw .malformed }
            before = entry.term
        }
        guard before <= term else { throw .malformed }
        var index = previous.index
        for entry in configurations {
            guard entry.index > index, entry.index - previous.index <= LogIndex(entries.count), entry.configuration.isValid else {
                throw .malformed
            }
            index = entry.index
        }
    }
}
