import Common
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import NIOPosix
import Raft
import Testing

@testable import NodeConsensus
@testable import NodeUpstream

/// What the node finds out about the servers that it may pull from.
extension UpstreamTests {
    private static let uuid = SourceFile.source.description
    private static let otherUUID = "4e11fa47-71ca-11e1-9e33-c80aa9429562"

    func settings(_ ports: SourcePort...) -> UpstreamSettings {
        var settings = UpstreamSettings()
        settings.urls = ports.map(\.url)
        return settings
    }

    func stop(_ upstream: Upstream, _ ports: SourcePort...) async throws {
        upstream.stop()
        try await upstream.loop.submit {}.get()
        for port in ports { try await port.close() }
    }

    /// Lets the consensus of `upstream` run, so that the node leads and what it proposes is committed.
    private func lead(_ upstream: Upstream, _ fixture: LogFixture) async throws {
        let consensus = upstream.consensus
        fixture.log.start(
            completion: { consensus.persisted(count: $0.count) }, failure: { Issue.record("the log cannot be written: \($0)") })
        try await consensus.loop.submit {
            consensus.onIngestTermChange = { upstream.ingestTermChanged($0) }
            consensus.onSettingsChange = { upstream.settingsChanged($0.upstream) }
            consensus.start(tick: .milliseconds(5))
        }.get()
        try await wait { consensus.currentRole.isLeader }
    }

    func isPulled(_ port: SourcePort, by upstream: Upstream) -> Bool {
        upstream.status.state == .running && port.url.hasSuffix(":\(upstream.status.server?.port ?? 0)")
    }

    @Test(.timeLimit(.minutes(5))) func `a later candidate with transactions that never arrive is reported, and not switched to`()
        async throws
    {
        let fixture = try LogFixture()
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .milliseconds(10))
        var source = ScriptedSource()
        source.executed = "\(Self.uuid):1-5"
        let first = try await SourcePort(source)
        let written = "4e11fa47-71ca-11e1-9e33-c80aa9429562:1-3"
        source.executed += ",\(written)"
        let second = try await SourcePort(source)
        upstream.settingsChanged(settings(first, second))
        upstream.ingestTermChanged(1)

        try await wait { !upstream.status.warnings.isEmpty }
        let status = upstream.status
        #expect(status.warnings.map(\.code) == ["candidate_ahead"])
        #expect(status.warnings.first?.message.contains("\(second.url) has transactions") == true)
        #expect(status.warnings.first?.message.contains(written) == true)
        #expect(isPulled(first, by: upstream))

        first.change { $0.executed += ",\(written)" }
        try await wait { upstream.status.warnings.isEmpty }
        try await stop(upstream, first, second)
    }

    @Test(.timeLimit(.minutes(5))) func `a server in use that stays the first of a new list is kept`() async throws {
        let fixture = try LogFixture()
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next())
        let (first, second) = (try await SourcePort(ScriptedSource()), try await SourcePort(ScriptedSource()))
        upstream.settingsChanged(settings(first))
        upstream.ingestTermChanged(1)
        try await wait { isPulled(first, by: upstream) }
        upstream.settingsChanged(settings(first, second))
        upstream.ingestTermChanged(1)
        try await wait { upstream.status.connections == 2 && upstream.status.state == .running }
        #expect(isPulled(first, by: upstream))
        try await stop(upstream, first, second)
    }

    /// - Parameter waiting: the place of the candidate whose commits wait.
    @Test(.timeLimit(.minutes(5)), arguments: [0, 1])
    func `a candidate whose commits wait while another one is used is reported`(waiting: Int) async throws {
        let fixture = try LogFixture()
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .milliseconds(10))
        var source = ScriptedSource()
        let used = try await SourcePort(source)
        source.serverUUID = Self.otherUUID
        source.waitingCommits = 2
        let other = try await SourcePort(source)
        var settings = waiting == 0 ? settings(other, used) : settings(used, other)
        settings.setFacts(UpstreamVariables([.init(name: "server_uuid", value: Self.uuid)]), epoch: 1)
        settings.candidate = 1 - waiting
        upstream.settingsChanged(settings)
        upstream.ingestTermChanged(1)
        try await wait { upstream.status.warnings.map(\.code) == ["candidate_waits"] }
        #expect(upstream.status.warnings.first?.hint.contains("upstream set \(other.url)") == true && isPulled(used, by: upstream))
        other.change { $0.waitingCommits = 0 }
        try await wait { upstream.status.warnings.isEmpty }
        try await stop(upstream, used, other)
    }

    @Test(.timeLimit(.minutes(5))) func `a barred server is stored in the log`()
        async throws
    {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        for number: UInt64 in 1...3 { try fixture.append(file.transaction(number)) }
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next())
        var source = ScriptedSource()
        source.executed = "\(Self.uuid):1-2"
        let port = try await SourcePort(source)
        let consensus = upstream.consensus
        try await lead(upstream, fixture)
        let url = port.url
        try await consensus.loop.submit { try consensus.changeSettings({ $0.upstream.urls = [url] }, completion: { _ in }) }.get()
        try await wait { upstream.status.state == .blocked }
        try await wait { fixture.committed.snapshot.state.settings.upstream.blocks.map(\.serverUUID) == [Self.uuid] }
        try await stop(upstream, port)
        try await consensus.loop.submit { consensus.stop() }.get()
    }

    @Test(.timeLimit(.minutes(5))) func `each problem is reported with the server that has it and the advice for it`() async throws {
        let fixture = try LogFixture()
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next())
        var source = ScriptedSource()
        source.gtidMode = "OFF"
        let first = try await SourcePort(source)
        source.gtidMode = "ON"
        source.serverID = "77"
        let second = try await SourcePort(source)
        upstream.settingsChanged(settings(first, second))
        upstream.ingestTermChanged(1)
        try await wait {
            // After each connection, consensus must allow the next one.
            upstream.ingestTermChanged(1)
            return upstream.status.failures.count == 2
        }
        let status = upstream.status
        #expect(status.state == .blocked && status.server == nil)
        #expect(status.failures.map(\.code) == ["gtid_mode", "server_id"])
        for (port, failure) in zip([first, second], status.failures) {
            #expect(failure.message.contains(port.url.split(separator: "@").last ?? "?"), "\(failure)")
        }
        #expect(status.failures.map { $0.hint.contains("gtid_mode=ON") } == [true, false])
        try await stop(upstream, first, second)
    }

    /// - Parameter replicates: whether the later candidate gets all that the first one writes. If not, it may have been promoted.
    @Test(.timeLimit(.minutes(5)), arguments: [false, true])
    func `a new leader begins with the candidate that the last one used, and keeps it unless it replicates from the first`(replicates: Bool)
        async throws
    {
        let fixture = try LogFixture()
        var source = ScriptedSource()
        source.executed = "\(Self.uuid):1-5"
        let first = try await SourcePort(source)
        source.serverUUID = Self.otherUUID
        if replicates { source.replicatesFrom = Self.uuid }
        let second = try await SourcePort(source)
        var settings = settings(first, second)
        settings.setFacts(UpstreamVariables([.init(name: "server_uuid", value: Self.otherUUID)]), epoch: 1)
        settings.candidate = 1
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .milliseconds(10))
        upstream.settingsChanged(settings)
        upstream.ingestTermChanged(1)
        if replicates {
            try await wait {
                // After each connection, consensus must allow the next one.
                upstream.ingestTermChanged(1)
                return isPulled(first, by: upstream)
            }
        } else {
            try await wait { isPulled(second, by: upstream) }
            // The first look finds that the server could be used. Later looks check whether it has transactions that do not arrive.
            try await wait { first.connectionCount > 3 }
            #expect(isPulled(second, by: upstream) && upstream.status.connections == 1)
            #expect(upstream.status.warnings.isEmpty)
        }
        try await stop(upstream, first, second)
    }

    @Test(.timeLimit(.minutes(5)))
    func `an earlier candidate that replicates from the server in use is taken back though that refuses logins`() async throws {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        for number: UInt64 in 1...3 { try fixture.append(file.transaction(number)) }
        var source = ScriptedSource()
        source.serverUUID = Self.otherUUID
        source.executed = "\(Self.uuid):1-3"
        let second = try await SourcePort(source)
        source.serverUUID = "4e11fa47-71ca-11e1-9e33-c80aa9429563"
        source.replicatesFrom = Self.otherUUID
        // The server is behind, so the node soon looks at it again.
        source.executed = "\(Self.uuid):1-2"
        let first = try await SourcePort(source)
        var settings = settings(first, second)
        settings.setFacts(UpstreamVariables([.init(name: "server_uuid", value: Self.otherUUID)]), epoch: 1)
        settings.candidate = 1
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .milliseconds(10))
        upstream.settingsChanged(settings)
        upstream.ingestTermChanged(1)
        try await wait { isPulled(second, by: upstream) }
        second.change { $0.refusesLogins = true }
        let count = second.connectionCount
        try await wait { second.connectionCount > count }
        first.change { $0.executed = "\(Self.uuid):1-3" }
        try await wait {
            // After each connection, consensus must allow the next one.
            upstream.ingestTermChanged(1)
            return isPulled(first, by: upstream)
        }
        try await stop(upstream, first, second)
    }

    @Test(.timeLimit(.minutes(5))) func `the log says which candidate is used, and that another server's files begin`() async throws {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        // As release 0.1.0 stored it: nothing says from which server it comes.
        try fixture.append([file.format()])
        for number: UInt64 in 1...3 { try fixture.append(file.transaction(number)) }
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .milliseconds(10))
        var source = ScriptedSource()
        source.gtidMode = "OFF"
        let first = try await SourcePort(source)
        source.gtidMode = "ON"
        source.serverUUID = Self.otherUUID
        source.serverID = "2"
        source.executed = "\(Self.uuid):1-4"
        var served = SourceFile("b.000001")
        source.dump =
            [SourceStream.artificialRotate("b.000001"), served.format().bytes] + served.transaction(4).map(\.bytes)
            + [SourceStream.heartbeat("b.000001", position: served.position)]
        let second = try await SourcePort(source)
        try await lead(upstream, fixture)
        let (consensus, urls) = (upstream.consensus, [first.url, second.url])
        try await consensus.loop.submit { try consensus.changeSettings({ $0.upstream.urls = urls }, completion: { _ in }) }.get()
        try await wait {
            let state = fixture.committed.snapshot.state
            return state.executed == SourceFile.set("1-4") && state.settings.upstream.candidate == 1
        }
        let state = fixture.committed.snapshot.state
        #expect(state.epoch == 2 && state.servedFile == Array("b_kb.000002".utf8))
        #expect(state.settings.upstream.reportedFacts["server_uuid"] == Self.otherUUID)
        try await stop(upstream, first, second)
        try await consensus.loop.submit { consensus.stop() }.get()
    }

    @Test(.timeLimit(.minutes(5))) func `a setting that is changed on the server in use is known while its dump runs`() async throws {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        for number: UInt64 in 1...3 { try fixture.append(file.transaction(number)) }
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .milliseconds(10))
        var source = ScriptedSource()
        source.serverUUID = Self.otherUUID
        source.executed = "\(Self.uuid):1-3"
        let port = try await SourcePort(source)
        try await lead(upstream, fixture)
        let (consensus, url) = (upstream.consensus, port.url)
        try await consensus.loop.submit { try consensus.changeSettings({ $0.upstream.urls = [url] }, completion: { _ in }) }.get()
        func isKnown(_ rowImage: String) -> Bool {
            fixture.committed.snapshot.state.settings.upstream.reportedFacts["binlog_row_image"] == rowImage
        }
        try await wait { isKnown("FULL") }
        port.change { $0.rowImage = "MINIMAL" }
        try await wait { isKnown("MINIMAL") }
        #expect(upstream.status.connections == 1)
        try await stop(upstream, port)
        try await consensus.loop.submit { consensus.stop() }.get()
    }

    @Test(.timeLimit(.minutes(5))) func `the server in use is asked at once after Kingbus has changed its settings`() async throws {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        try fixture.append(file.transaction(1))
        // No regular check happens during the test.
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .hours(1))
        var source = ScriptedSource()
        source.serverUUID = Self.otherUUID
        source.executed = "\(Self.uuid):1"
        let port = try await SourcePort(source)
        try await lead(upstream, fixture)
        let (consensus, url) = (upstream.consensus, port.url)
        try await consensus.loop.submit { try consensus.changeSettings({ $0.upstream.urls = [url] }, completion: { _ in }) }.get()
        try await wait { isPulled(port, by: upstream) }
        port.change { $0.executed = "\(Self.uuid):1-2" }
        upstream.checkServerInUse()
        try await wait { upstream.status.serverExecuted.count == 2 }
        #expect(upstream.status.connections == 1)
        try await stop(upstream, port)
        try await consensus.loop.submit { consensus.stop() }.get()
    }

    enum Change: CaseIterable {
        /// It was reset, and gives the numbers of its transactions to new ones.
        case reset
        /// It replicates from this cluster.
        case follows
    }

    @Test(.timeLimit(.minutes(5)), arguments: Change.allCases)
    func `a server that is no source any more is left, though its dump goes on`(change: Change) async throws {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        for number: UInt64 in 1...3 { try fixture.append(file.transaction(number)) }
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .milliseconds(10))
        var source = ScriptedSource()
        // Without transactions of its own nothing is compared.
        source.serverUUID = Self.otherUUID
        source.executed = "\(Self.uuid):1-3"
        let port = try await SourcePort(source)
        upstream.settingsChanged(settings(port))
        upstream.ingestTermChanged(1)
        try await wait { isPulled(port, by: upstream) }
        let follower = fixture.state.serverUUID.description
        port.change { source in
            switch change {
            case .reset: source.executed = "\(Self.otherUUID):1"
            case .follows: source.replicatesFrom = follower
            }
        }
        try await wait { upstream.status.state == .blocked }
        #expect(upstream.status.failure?.code == (change == .reset ? "errant" : "follows"))
        try await stop(upstream, port)
    }

    @Test(.timeLimit(.minutes(5))) func `a server in use is not left for others of which none can be used`() async throws {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        for number: UInt64 in 1...3 { try fixture.append(file.transaction(number)) }
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next())
        var source = ScriptedSource()
        source.serverUUID = Self.otherUUID
        source.executed = "\(Self.uuid):1-3"
        let used = try await SourcePort(source)
        let sound = try await SourcePort(source)
        source.gtidMode = "OFF"
        let withoutGTIDs = try await SourcePort(source)
        source.gtidMode = "ON"
        source.executed = "\(Self.uuid):1-2"
        let behind = try await SourcePort(source)
        source.replicatesFrom = Self.uuid
        let catchingUp = try await SourcePort(source)
        let closed = try await SourcePort(source)
        let gone = closed.url
        try await closed.close()
        func reasons(_ urls: String...) async throws -> [String] {
            let urls = try urls.map { try MySQLURL(parsing: $0) }
            return await upstream.reasonsNotToSwitch(to: urls, password: SecretBytes([])).map(\.code)
        }
        // There is nothing to lose yet.
        #expect(try await reasons(gone) == [])
        upstream.settingsChanged(settings(used))
        upstream.ingestTermChanged(1)
        try await wait { isPulled(used, by: upstream) }

        #expect(try await reasons(gone) == ["unreachable"])
        #expect(try await reasons(withoutGTIDs.url, behind.url) == ["gtid_mode", "errant"])
        #expect(try await reasons(gone, sound.url) == [])
        #expect(try await reasons(catchingUp.url) == [])
        #expect(isPulled(used, by: upstream))
        try await stop(upstream, used, sound, withoutGTIDs, behind, catchingUp)
    }

    /// - Parameter seconds: how much later the server committed the transaction than the one that the log holds.
    @Test(.timeLimit(.minutes(5)), arguments: [(0, true), (60, false)] as [(UInt32, Bool)])
    func `a restored server without commit timestamps is known by the time of its last transaction`(seconds: UInt32, isSame: Bool)
        async throws
    {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        for number: UInt64 in 1...3 { try fixture.append(file.transaction(number)) }
        fixture.committed.update {
            $0.state.settings.upstream.facts = UpstreamVariables([.init(name: "server_uuid", value: Self.uuid)])
            $0.state.settings.upstream.factsEpoch = $0.state.epoch
        }
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next())
        var source = ScriptedSource()
        source.executed = "\(Self.uuid):1-9"
        var served = SourceFile("b.000001")
        let body = [0] + SourceFile.source.bytes + [3, 0, 0, 0, 0, 0, 0, 0]
        source.dump = [
            SourceStream.artificialRotate("b.000001"), served.format().bytes,
            served.event(.gtid, body, timestamp: 1_700_000_000 + seconds).bytes,
        ]
        let port = try await SourcePort(source)
        upstream.settingsChanged(settings(port))
        upstream.ingestTermChanged(1)
        try await wait { upstream.status.state == (isSame ? .running : .blocked) }
        #expect(upstream.status.failure?.code == (isSame ? nil : "other_transactions"))
        try await stop(upstream, port)
    }

    @Test func `transactions that a server has yet to write are never given up, others by force or once they are purged`() {
        func answer(_ executed: String?, purged: String = "", uuid: String = Self.uuid) -> Upstream.ProbeResult {
            var facts = UpstreamPreparation.Facts()
            facts.version = "8.4.3"
            facts.serverUUID = uuid
            facts.executed = executed.map(SourceFile.set)
            facts.purged = SourceFile.set(purged)
            return Upstream.ProbeResult(url: "mysql://r@db1", facts: facts)
        }
        func code(_ gtids: String, isForced: Bool, _ answers: Upstream.ProbeResult...) -> String? {
            Upstream.reasonNotToSkip(SourceFile.set(gtids), isForced: isForced, results: answers)?.code
        }
        #expect(code("1-1000", isForced: true, answer("1-500")) == "not_written")
        #expect(code("1-500", isForced: true, answer("1-500")) == nil)
        #expect(code("1-500", isForced: false, answer("1-500")) == "not_purged")
        #expect(code("1-500", isForced: false, answer("1-900", purged: "1-500")) == nil)
        // Another server has them: they exist.
        let other = "4e11fa47-71ca-11e1-9e33-c80aa9429562"
        #expect(code("501-600", isForced: true, answer("1-500"), answer("1-600", uuid: other)) == nil)
        // A server whose transactions are not known, and no server at all.
        #expect(code("1-1000", isForced: true, answer(nil)) == nil)
        #expect(code("1-1000", isForced: true) == nil)
        #expect(code("1-1000", isForced: false) == "not_purged")
    }
}

/// When transactions under the same GTID count as different.
@Suite struct CommitTimesTests {
    @Test(arguments: [
        // The first commit is the same on all servers, whatever their own times are.
        (CommitTimes(original: 5, own: 1), CommitTimes(original: 5, own: 9), true, false),
        (CommitTimes(original: 5, own: 1), CommitTimes(original: 6, own: 1), false, true),
        // Without it, only a later time of the same server counts.
        (CommitTimes(own: 1), CommitTimes(own: 2), true, true), (CommitTimes(own: 2), CommitTimes(own: 1), true, false),
        (CommitTimes(own: 1), CommitTimes(own: 1), true, false), (CommitTimes(own: 1), CommitTimes(own: 2), false, false),
    ])
    func `a transaction is another one if it was committed at another time`(
        held: CommitTimes, found: CommitTimes, isFromServer: Bool, isReplaced: Bool
    ) {
        #expect(held.isReplaced(by: found, isFromServer: isFromServer) == isReplaced)
    }
}
