import Common
import LogFormat
import LogStore
import Raft
import Testing

@testable import NodeConsensus

@Suite struct MessagePacerTests {
    private struct Leader {
        var pacer = MessagePacer()

        mutating func pass(_ message: OutgoingMessage, _ need: MessagePacer.Need) -> [Message.Body] {
            var due: [OutgoingMessage] = []
            pacer.pass(message, need: need, into: &due)
            return bodies(due)
        }

        mutating func endPause() -> [Message.Body] { bodies(pacer.endPause()) }

        private func bodies(_ messages: [OutgoingMessage]) -> [Message.Body] {
            for outgoing in messages {
                guard case .append(let append) = outgoing.message.body else { continue }
                #expect(outgoing.entries.map { $0?.header.index } == append.entries.indices.map { append.previous.index + 1 + UInt64($0) })
            }
            return messages.map(\.message.body)
        }
    }

    private func message(_ body: Message.Body, to: UInt64 = 2, term: UInt64 = 1) -> OutgoingMessage {
        OutgoingMessage(message: Message(from: MemberID(rawValue: 1)!, to: MemberID(rawValue: to)!, term: term, body: body))
    }

    private func append(_ indexes: ClosedRange<UInt64>, commit: UInt64 = 0, bytes: Int = 200, to: UInt64 = 2, term: UInt64 = 1)
        -> OutgoingMessage
    {
        let append = Append(
            previous: LogPosition(index: indexes.lowerBound - 1, term: 1), entries: indexes.map { _ in Entry(term: 1, byteCount: bytes) },
            commitIndex: commit)
        var outgoing = message(.append(append), to: to, term: term)
        var encoder = EntryEncoder(chain: .zero)
        outgoing.entries = indexes.map {
            encoder.entry(.events, term: 1, index: $0, epoch: 1, file: [], position: 0, commitIndex: 0, payload: .bytes([1]))
        }
        return outgoing
    }

    @Test func `a member that is not needed gets the first entries at once, and the next ones together after the pause`() {
        var leader = Leader()
        #expect(leader.pass(append(5...5), .nothing) == [append(5...5).message.body])
        for next in [append(6...6, commit: 4), message(.commit(commitIndex: 5)), append(7...8, commit: 5)] {
            #expect(leader.pass(next, .nothing).isEmpty)
        }
        #expect(leader.endPause() == [append(6...8, commit: 5).message.body])
        #expect(leader.pacer.needsPause && leader.endPause().isEmpty && !leader.pacer.needsPause)
        #expect(leader.pass(append(9...9), .nothing).count == 1)
    }

    @Test func `a member of the standby region gets one message in a pause, even if nothing is committed`() {
        var leader = Leader()
        for next in [append(5...5), message(.commit(commitIndex: 4)), append(6...7)] { #expect(leader.pass(next, .fewMessages).isEmpty) }
        #expect(leader.pacer.needsPause && !leader.pacer.needsCheck(commitIndex: 4))
        #expect(leader.endPause() == [append(5...7, commit: 4).message.body] && !leader.pacer.needsPause)
    }

    @Test func `a member of the quorum gets entries at once, and a commit with the next entry or after the pause`() {
        var leader = Leader()
        #expect(leader.pass(message(.commit(commitIndex: 4)), .entries).isEmpty && leader.pacer.needsPause)
        #expect(leader.pass(append(5...5), .entries) == [append(5...5, commit: 4).message.body])
        #expect(leader.pass(message(.commit(commitIndex: 5)), .entries).isEmpty)
        #expect(leader.endPause() == [.commit(commitIndex: 5)] && !leader.pacer.needsPause)
    }

    @Test func `entries are kept back beyond a check only if the others have committed them`() {
        var leader = Leader()
        _ = leader.pass(append(5...5), .nothing)
        _ = leader.pass(append(6...6), .nothing)
        _ = leader.pass(message(.commit(commitIndex: 5), to: 3), .entries)
        #expect(leader.pacer.needsCheck(commitIndex: 5) && !leader.pacer.needsCheck(commitIndex: 6))
        #expect(leader.pacer.check(commitIndex: 6).isEmpty)
        _ = leader.pass(append(7...7), .nothing)
        #expect(leader.pacer.check(commitIndex: 6).map(\.message.body) == [append(6...7).message.body])
        #expect(!leader.pacer.needsCheck(commitIndex: 6))
        #expect(leader.endPause() == [.commit(commitIndex: 5)])
    }

    @Test func `a member with readers gets everything at once`() {
        var leader = Leader()
        for next in [append(5...5), message(.commit(commitIndex: 5)), append(6...6)] {
            #expect(leader.pass(next, .entriesAndCommits) == [next.message.body])
        }
        #expect(!leader.pacer.needsPause)
    }

    @Test func `a member that has become needed gets what was kept back with its next message`() {
        var leader = Leader()
        _ = leader.pass(append(5...5), .nothing)
        _ = leader.pass(append(6...6), .nothing)
        #expect(leader.pass(message(.commit(commitIndex: 5)), .entries) == [append(6...6, commit: 5).message.body])
    }

    @Test func `other messages take along what was kept back for their member, in its order`() {
        var leader = Leader()
        _ = leader.pass(append(5...5), .nothing)
        _ = leader.pass(append(6...6), .nothing)
        _ = leader.pass(append(6...6, to: 3), .nothing)
        #expect(leader.pass(message(.timeoutNow), .nothing) == [append(6...6).message.body, .timeoutNow])
        #expect(leader.pacer.endPause().map(\.message.to.rawValue) == [3])
    }

    @Test func `appends with a gap between them, or of two terms, stay apart`() {
        for later in [append(8...8), append(7...7, term: 2)] {
            var leader = Leader()
            _ = leader.pass(append(5...5), .nothing)
            _ = leader.pass(append(6...6), .nothing)
            #expect(leader.pass(later, .nothing) + leader.endPause() == [append(6...6).message.body, later.message.body])
        }
    }

    @Test(arguments: [(20 << 10, 4), (10, 65)]) func `what is kept back is limited`(bytes: Int, count: UInt64) {
        var leader = Leader()
        _ = leader.pass(append(5...5), .nothing)
        let sent = (1...count).flatMap { leader.pass(append(5 + $0...5 + $0, bytes: bytes), .nothing) }
        #expect(sent == [append(6...5 + count, bytes: bytes).message.body])
    }
}
