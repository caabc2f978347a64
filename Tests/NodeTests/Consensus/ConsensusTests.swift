import Common
import Foundation
import LogFormat
import LogStore
import Logging
import NIOCore
import NIOPosix
import Raft
import Synchronization
import Testing

@testable import NodeBase
@testable import NodeConsensus

/// The consensus of a one-member cluster over a real log.
@Suite struct ConsensusTests {
    private let group = MultiThreadedEventLoopGroup.singleton
    private let directory =
        FileManager.default.temporaryDirectory.appending(path: "kingbus-consensus-\(UInt32.random(in: .min ... .max))").path

    /// A consensus that runs, put together as the node does it.
    private final class Member: Sendable {
        let log: Log
        let consensus: Consensus
        let committed: CommittedLog
        let terms: AsyncStream<UInt64?>

        init(_ directory: String, _ loop: any EventLoop, _ logger: Logger) throws {
            log = try Log.open(directory: directory, options: LogOptions(name: "n1"))
            let recovered = log.recovered
            var hardState = recovered.hardState
            var runs = recovered.termRuns
            let state: LogState
            if let found = recovered.state {
                state = found
            } else {
                let member = LogFormat.Member(
                    name: "n1", incarnation: recovered.identity.incarnation, role: .voter, peerAddress: "", mysqlAddress: "",
                    adminAddress: "")
                let empty = LogState(
                    clusterID: SourceID(high: 7, low: 7), serverID: 77, serverUUID: SourceID(high: 7, low: 8),
                    membership: Membership(members: [member]), settings: ClusterSettings(segmentSize: 1 << 20))
                var factory = EntryFactory(state: empty)
                let entry = try factory.segment(empty, term: 1, commitIndex: 0)
                let vote = StoredHardState(term: 1, vote: memberID(recovered.identity).rawValue)
                log.submit(LogWrite(hardState: vote, entries: [entry]))
                _ = try log.step()
                state = factory.state
                hardState = vote
                runs = [TermRun(firstIndex: 1, term: 1)]
            }
            let known = recovered.committedState ?? log.catalog.segments()[0].startState
            committed = CommittedLog(
                CommittedLog.Snapshot(state: known, visibleIndex: known.visibleIndex, purged: log.catalog.segments()[0].startState.executed)
            )
            var options = Options()
            options.heartbeatTicks = 1
            options.electionTimeoutTicks = 5
            let raft = try Raft(
                log: log, committedState: known, lastIndex: state.index, termRuns: runs, hardState: hardState, options: options)
            let consensus = Consensus(
                loop: loop, log: log, state: state, committedState: known, raft: raft, committed: committed, logger: logger)
            self.consensus = consensus
            let (terms, continuation) = AsyncStream.makeStream(of: UInt64?.self)
            self.terms = terms
            log.start(
                completion: { consensus.persisted(count: $0.count) }, failure: { Issue.record("the log cannot be written: \($0)") })
            loop.execute {
                consensus.onFatal = { Issue.record("fatal: \($0)") }
                consensus.onIngestTermChange = { continuation.yield($0) }
                consensus.start(tick: .milliseconds(5))
            }
        }

        /// The term in which ingest may begin.
        func ingestTerm() async throws -> UInt64 {
            for await term in terms { if let term { return term } }
            throw NodeError("no term")
        }

        func propose(_ batch: Batch, term: UInt64, epoch: UInt64 = 1, start: GTIDSet? = nil) async -> Consensus.Outcome {
            await withCheckedContinuation { continuation in
                consensus.loop.execute { [consensus] in
                    consensus.propose(batch, term: term, contact: UpstreamContact(epoch: epoch, start: start ?? GTIDSet())) {
                        continuation.resume(returning: $0)
                    }
                }
            }
        }

        func change(_ body: @escaping @Sendable (inout ClusterSettings) -> Void) async throws -> Consensus.Outcome {
            try await withCheckedThrowingContinuation { continuation in
                consensus.loop.execute { [consensus, origin = ChangeOrigin.current] in
                    ChangeOrigin.$current.withValue(origin) {
                        do { try consensus.changeSettings(body) { continuation.resume(returning: $0) } } catch {
                            continuation.resume(throwing: error)
                        }
                    }
                }
            }
        }

        func purge(below floor: UInt64) async -> Consensus.Outcome {
            await withCheckedContinuation { continuation in
                consensus.loop.execute { [consensus] in consensus.purge(below: floor) { continuation.resume(returning: $0) } }
            }
        }

        func skip(_ gtids: GTIDSet) async throws -> Consensus.Outcome {
            try await withCheckedThrowingContinuation { continuation in
                consensus.loop.execute { [consensus] in
                    do throws(Consensus.SkipError) { try consensus.skip(gtids) { continuation.resume(returning: $0) } } catch {
                        continuation.resume(throwing: error)
                    }
                }
            }
        }

        func end(term: UInt64) async throws {
            try await consensus.loop.submit { [consensus] in consensus.ingestEnded(term: term) }.get()
        }

        func stop() async throws {
            try await consensus.loop.submit { [consensus] in consensus.stop() }.get()
            log.stop()
        }
    }

    private func batch(_ events: [SourceEvent], chunk: Chunk = .whole, isFormat: Bool = false) -> Batch {
        let bytes = events.flatMap(\.bytes)
        return Batch(
            chunk: chunk, file: events[0].file, position: events[0].position, payload: .bytes(bytes), newFormat: isFormat ? bytes : nil)
    }

    private func withMember(
        logger: Logger = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }), _ body: (Member) async throws -> Void
    ) async throws {
        let member = try Member(directory, group.next(), logger)
        do { try await body(member) } catch {
            try await member.stop()
            throw error
        }
        try await member.stop()
    }

    private func removeDirectory() { try? FileManager.default.removeItem(atPath: directory) }

    @Test(.timeLimit(.minutes(5))) func `a member that is alone leads, and commits what it is given`() async throws {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            #expect(term == 2)
            #expect(member.consensus.currentRole.isLeader)
            var file = SourceFile("b.000001")
            let start = SourceFile.set("1-4")
            #expect(await member.propose(batch([file.format()], isFormat: true), term: term, start: start) == .committed)
            let first = member.committed.snapshot
            #expect((first.state.epoch, first.state.lost, first.purged) == (1, start, start))
            for number: UInt64 in 5...7 {
                #expect(await member.propose(batch(file.transaction(number)), term: term) == .committed)
            }
            #expect(member.committed.snapshot.state.executed == SourceFile.set("1-7"))
            // The loop publishes its role at the end of the turn in which it has answered the proposal.
            try await member.consensus.loop.submit {}.get()
            #expect(member.committed.visibleIndex == member.consensus.currentRole.durableIndex)
        }
        // After a restart, the node has all transactions, and leads in a new term.
        try await withMember { member in
            let term = try await member.ingestTerm()
            #expect(term == 3)
            #expect(member.committed.snapshot.state.executed == SourceFile.set("1-7"))
        }
    }

    @Test(.timeLimit(.minutes(5))) func `a proposal of an older or a later term is refused, and one behind the end of ingest`() async throws
    {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            var file = SourceFile("b.000001")
            let format = batch([file.format()], isFormat: true)
            #expect(await member.propose(format, term: term - 1) == .rejected)
            #expect(await member.propose(format, term: term + 1) == .rejected)
            #expect(await member.propose(format, term: term) == .committed)
            let index = member.committed.snapshot.state.index
            #expect(await member.propose(batch(file.transaction(1)), term: 0) == .rejected)
            #expect(member.committed.snapshot.state.index == index)
        }
    }

    @Test(.timeLimit(.minutes(5))) func `another server's events begin an epoch, and nothing of the older one comes after it`() async throws
    {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            var (old, new) = (SourceFile("b.000007"), SourceFile("b.000002"))
            #expect(await member.propose(batch([old.format()], isFormat: true), term: term) == .committed)
            #expect(await member.propose(batch(old.transaction(1)), term: term) == .committed)
            // Also if the new server's format is the same.
            #expect(await member.propose(batch([new.format()], isFormat: true), term: term, epoch: 2) == .committed)
            let state = member.committed.snapshot.state
            #expect((state.epoch, state.executed) == (2, SourceFile.set("1")))
            #expect(member.log.catalog.segments().last?.startState.file == new.name)
            #expect(await member.propose(batch(new.transaction(2)), term: term, epoch: 2) == .committed)
            #expect(await member.propose(batch(old.transaction(2)), term: term, epoch: 1) == .rejected)
            #expect(member.committed.snapshot.state.executed == SourceFile.set("1-2"))
        }
    }

    @Test(.timeLimit(.minutes(5))) func `the files of a new upstream continue the numbers of the earlier files`() async throws {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            func served(epoch: UInt64) async -> String {
                var file = SourceFile("b.000001")
                #expect(await member.propose(batch([file.format()], isFormat: true), term: term, epoch: epoch) == .committed)
                return String(decoding: member.committed.snapshot.state.servedFile, as: UTF8.self)
            }
            #expect(await served(epoch: 1) == "b.000001")
            #expect(await served(epoch: 2) == "b_kb.000002")
            // The next format of the same server begins a segment, but not an epoch.
            #expect(await served(epoch: 2) == "b_kb.000002")
        }
    }

    @Test(.timeLimit(.minutes(5))) func `an epoch begins with its server's format, or not at all`() async throws {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            var file = SourceFile("b.000001")
            #expect(await member.propose(batch([file.format()], isFormat: true), term: term) == .committed)
            #expect(await member.propose(batch(file.transaction(1)), term: term, epoch: 2) == .rejected)
            #expect(member.committed.snapshot.state.epoch == 1)
        }
    }

    @Test(.timeLimit(.minutes(5))) func `transactions that are skipped count as executed and as purged, and what is held stays held`()
        async throws
    {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            var file = SourceFile("b.000001")
            _ = await member.propose(batch([file.format()], isFormat: true), term: term)
            _ = await member.propose(batch(file.transaction(1)), term: term)
            #expect(try await member.skip(SourceFile.set("1-5")) == .committed)
            #expect(member.committed.snapshot.state.executed == SourceFile.set("1-5"))
            #expect(member.committed.snapshot.purged == SourceFile.set("2-5"))
            // The running dump was requested with a GTID set that does not have the skipped transactions.
            #expect(await member.propose(batch(file.transaction(6)), term: term) == .rejected)
            try await member.end(term: term)
            let next = try await member.ingestTerm()
            // A segment cannot begin inside a transaction.
            let events = file.transaction(7)
            #expect(await member.propose(batch(Array(events.dropLast()), chunk: .begin), term: next) == .committed)
            await #expect(throws: Consensus.SkipError.self) { try await member.skip(SourceFile.set("9")) }
        }
    }

    @Test(.timeLimit(.minutes(5))) func `nothing of the old upstream is stored after the entry that changes it`() async throws {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            var file = SourceFile("b.000001")
            _ = await member.propose(batch([file.format()], isFormat: true), term: term)
            _ = await member.propose(batch(file.transaction(1)), term: term)
            let consensus = member.consensus
            let refused = try await consensus.loop.submit {
                do { try consensus.changeUpstream({ _, _ in throw NodeError("not this one") }, completion: { _ in }) } catch {
                    return true
                }
                return false
            }.get()
            #expect(refused)
            #expect(await member.propose(batch(file.transaction(2)), term: term) == .committed)
            let log = try await consensus.loop.submit {
                var log = GTIDSet()
                try consensus.changeUpstream(
                    {
                        log = $1; $0.upstream.urls = ["mysql://r@b"]
                    }, completion: { _ in })
                return log
            }.get()
            #expect(log == SourceFile.set("1-2"))
            #expect(await member.propose(batch(file.transaction(3)), term: term) == .rejected)
            #expect(member.committed.snapshot.state.executed == log)
        }
    }

    @Test(.timeLimit(.minutes(5))) func `settings change for all who read them`() async throws {
        defer { removeDirectory() }
        try await withMember { member in
            _ = try await member.ingestTerm()
            let outcome = try await member.change { $0.upstream.urls = ["mysql://r@db1"] }
            #expect(outcome == .committed)
            #expect(member.committed.snapshot.state.settings.upstream.urls == ["mysql://r@db1"])
            // A change of the settings cannot change the feature level, which depends on what the members can read.
            #expect(try await member.change { $0.featureLevel = .supported } == .committed)
            #expect(member.committed.snapshot.state.settings.featureLevel == .oldestWritten)
        }
        try await withMember { member in
            _ = try await member.ingestTerm()
            #expect(member.committed.snapshot.state.settings.upstream.urls == ["mysql://r@db1"])
        }
    }

    @Test(.timeLimit(.minutes(5))) func `each change of the settings is logged once, with its origin and without secrets`() async throws {
        defer { removeDirectory() }
        let lines = Mutex<[String]>([])
        let logger = Logger(label: "test") { _ in LineKeeper(showsDetails: true) { line in lines.withLock { $0.append(line) } } }
        try await withMember(logger: logger) { member in
            _ = try await member.ingestTerm()
            var origin = ChangeOrigin(request: "PUT /v1/retention")
            (origin.address, origin.token, origin.user) = ("10.0.0.5", .full, "ann@pc7")
            for _ in 0..<2 {
                _ = try await ChangeOrigin.$current.withValue(origin) { try await member.change { $0.retainAge = 604_800 } }
            }
            _ = try await member.change { settings in
                settings.upstream.urls = ["mysql://r@db1"]
                settings.upstream.sealedPassword = Array("hidden".utf8)
            }
        }
        #expect(
            lines.withLock { $0 }.filter { $0.hasPrefix("change: ") } == [
                "change: settings by=10.0.0.5 from=retain_age=none request=\"PUT /v1/retention\" to=retain_age=604800 token=full user=ann@pc7",
                "change: settings by=cluster from=\"upstream=none, upstream_password=none\" "
                    + "to=\"upstream=mysql://r@db1, upstream_password=(set)\"",
            ])
    }

    @Test(.timeLimit(.minutes(5))) func `a new leader raises an old log right after its no-op, and the next leader does not repeat that`()
        async throws
    {
        defer { removeDirectory() }
        for expected in [[.segment, .noop, .settings], [.segment, .noop, .settings, .noop]] as [[EntryKind]] {
            try await withMember { member in
                _ = try await member.ingestTerm()
                let state = member.committed.snapshot.state
                var kinds: [EntryKind] = []
                try member.log.catalog.forEachEntry(from: 1, through: state.index) { header, _ in kinds.append(header.kind) }
                #expect(kinds == expected && state.settings.featureLevel == .oldestWritten)
            }
        }
    }

    @Test(.timeLimit(.minutes(5))) func `the feature level rises once, in the term in which all members support it`() async throws {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            let (log, consensus) = (member.log, member.consensus)
            let start = member.committed.snapshot.state
            for leadership in [term - 1, term, term] {
                try await consensus.loop.submit {
                    consensus.raiseFeatureLevel(LevelSupport(term: leadership, leader: memberID(log.recovered.identity)))
                    #expect((consensus.factory.state.settings.featureLevel == .oldestWritten) == (leadership < term))
                }.get()
            }
            // This change is committed after the change of the feature level.
            #expect(try await member.change { $0.segmentSize = 1 << 21 } == .committed)
            let end = member.committed.snapshot.state
            #expect(end.settings.featureLevel == .supported)
            #expect(end.index == start.index + 2)
        }
    }

    @Test(.timeLimit(.minutes(5))) func `a full segment is followed by another`() async throws {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            var file = SourceFile("b.000001")
            _ = await member.propose(batch([file.format()], isFormat: true), term: term)
            let before = member.log.catalog.segments().count
            for number: UInt64 in 1...3 {
                #expect(await member.propose(batch(file.transaction(number, rowBytes: [1 << 20])), term: term) == .committed)
            }
            #expect(member.log.catalog.segments().count >= before + 2)
            #expect(member.committed.snapshot.state.executed == SourceFile.set("1-3"))
        }
    }

    @Test(.timeLimit(.minutes(5))) func `a segment says when it began`() async throws {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            let before = UnixTime.now.seconds
            var file = SourceFile("b.000001")
            _ = await member.propose(batch([file.format()], isFormat: true), term: term)
            // The first transaction fills its segment, and the second one is in the next segment.
            for (number, bytes) in [(1, 1 << 20), (2, 10)] as [(UInt64, Int)] {
                #expect(await member.propose(batch(file.transaction(number, rowBytes: [bytes])), term: term) == .committed)
            }
            let last = try #require(member.log.catalog.segments().last).startState.segmentBeganAt
            #expect((before...UnixTime.now.seconds).contains(last))
            #expect(member.committed.snapshot.state.segmentBeganAt == last)
        }
    }

    @Test(.timeLimit(.minutes(5))) func `whole segments are purged, and replicas are told what is gone`() async throws {
        defer { removeDirectory() }
        try await withMember { member in
            let term = try await member.ingestTerm()
            var file = SourceFile("b.000001")
            _ = await member.propose(batch([file.format()], isFormat: true), term: term)
            for number: UInt64 in 1...4 { _ = await member.propose(batch(file.transaction(number, rowBytes: [1 << 20])), term: term) }
            let segments = member.log.catalog.segments()
            let floor = segments[segments.count - 2]
            #expect(await member.purge(below: floor.firstIndex + 1) == .rejected)
            #expect(await member.purge(below: floor.firstIndex) == .committed)
            #expect(member.log.catalog.segments().map(\.firstIndex) == segments.suffix(2).map(\.firstIndex))
            #expect(member.committed.snapshot.purged == floor.startState.executed)
            #expect(await member.purge(below: segments[0].firstIndex) == .committed)
        }
        try await withMember { member in
            _ = try await member.ingestTerm()
            let first = member.log.catalog.segments()[0].startState
            #expect(first.index > 0 && member.committed.snapshot.purged == first.executed)
            #expect(member.committed.snapshot.state.executed == SourceFile.set("1-4"))
        }
    }

    @Test(.timeLimit(.minutes(5)), arguments: [true, false])
    func `a run that was left open is aborted, and the segment rolls`(byRestart: Bool) async throws {
        defer { removeDirectory() }
        var file = SourceFile("b.000001")
        let format = file.format()
        let run = file.transaction(2, rowBytes: [1000, 1000])
        func fill(_ member: Member, _ term: UInt64) async {
            _ = await member.propose(batch([format], isFormat: true), term: term)
            #expect(await member.propose(batch(Array(run[0...1]), chunk: .begin), term: term) == .committed)
            #expect(await member.propose(batch([run[2]], chunk: .middle), term: term) == .committed)
            #expect(member.committed.snapshot.state.openRun?.gtid == SourceFile.gtid(2))
        }
        func check(_ member: Member, _ term: UInt64, _ segments: Int) async throws {
            #expect(member.committed.snapshot.state.openRun == nil)
            #expect(member.committed.snapshot.state.executed == GTIDSet())
            let all = member.log.catalog.segments()
            #expect(all.count == segments + 1)
            #expect(all[segments - 1].abortedRunIndex > 0)
            // The upstream sends the transaction again, and now it is complete.
            #expect(await member.propose(batch(run), term: term) == .committed)
            #expect(member.committed.snapshot.state.executed == SourceFile.set("2"))
            #expect(member.committed.visibleIndex == member.committed.snapshot.state.index)
        }
        if byRestart {
            try await withMember { member in await fill(member, try await member.ingestTerm()) }
            try await withMember { member in
                let segments = member.log.catalog.segments().count
                try await check(member, try await member.ingestTerm(), segments)
            }
        } else {
            try await withMember { member in
                let term = try await member.ingestTerm()
                await fill(member, term)
                let segments = member.log.catalog.segments().count
                try await member.end(term: term)
                let again = try await member.ingestTerm()
                #expect(again == term)
                try await check(member, term, segments)
            }
        }
    }

    @Test(.timeLimit(.minutes(5))) func `a crash between an abort and the segment behind it leaves nothing unmarked`() async throws {
        defer { removeDirectory() }
        var file = SourceFile("b.000001")
        let format = file.format()
        let run = file.transaction(1, rowBytes: [1000])
        let next = file.transaction(2, rowBytes: [1000])
        try await withMember { member in
            let term = try await member.ingestTerm()
            _ = await member.propose(batch([format], isFormat: true), term: term)
            #expect(await member.propose(batch(Array(run[0...1]), chunk: .begin), term: term) == .committed)
        }
        do {
            // The abort is durable before the next file is made.
            let log = try Log.open(directory: directory, options: LogOptions(name: "n1"))
            var factory = EntryFactory(state: try #require(log.recovered.state))
            var events: [UInt8] = []
            StatementEndEvent.encode(in: EventEnvelope(serverID: 77, checksum: .crc32), into: &events)
            log.submit(LogWrite(entries: [try factory.abort(events: events, term: factory.state.term, commitIndex: 0)]))
            _ = try log.step()
            log.stop()
        }
        try await withMember { member in
            let segments = member.log.catalog.segments().count
            let term = try await member.ingestTerm()
            let all = member.log.catalog.segments()
            #expect(all.count == segments + 1)
            #expect(all[segments - 1].abortedRunIndex > 0)
            #expect(member.committed.visibleIndex == member.committed.snapshot.state.index)
            // An open transaction hides only its own entries from readers.
            let visible = member.committed.visibleIndex
            #expect(await member.propose(batch(Array(next[0...1]), chunk: .begin), term: term) == .committed)
            #expect(member.committed.visibleIndex == visible)
            #expect(await member.propose(batch(Array(next[2...]), chunk: .end), term: term) == .committed)
            #expect(member.committed.visibleIndex == visible + 2)
        }
    }
}
