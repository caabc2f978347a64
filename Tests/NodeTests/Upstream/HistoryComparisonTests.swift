import Common
import LogFormat
import NIOCore
import NIOPosix
import Testing

@testable import NodeConsensus
@testable import NodeUpstream

/// Which transaction is compared with a server's, and when.
extension UpstreamTests {
    private static let commitTime: UInt64 = 1_700_000_000_000_000

    /// A log with the transactions 1 and 2, each in its own segment.
    private func makeLog(empty: Set<UInt64>) throws -> LogFixture {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        for number: UInt64 in 1...2 {
            let head = file.gtid(number, at: Self.commitTime)
            try fixture.append(
                [head] + (empty.contains(number) ? [file.query("BEGIN"), file.query("COMMIT")] : [file.query("DROP TABLE t")]))
            try fixture.roll()
        }
        return fixture
    }

    /// A server with the same GTIDs.
    private func makeSource(other: Set<UInt64>) -> ScriptedSource {
        var source = ScriptedSource()
        source.executed = SourceFile.set("1-2").description
        var file = SourceFile("b.000001")
        source.dump = [SourceStream.artificialRotate("b.000001"), file.format().bytes]
        for number: UInt64 in 1...2 {
            source.dump.append(file.gtid(number, at: Self.commitTime + (other.contains(number) ? 1 : 0)).bytes)
            source.dump.append(file.query("FLUSH PRIVILEGES").bytes)
        }
        return source
    }

    struct History: Sendable, CustomTestStringConvertible {
        var testDescription: String
        /// The transactions that are empty in the log, and those that the server committed at another time.
        var empty: Set<UInt64>
        var other: Set<UInt64>
        var isLogFromServer = false
        /// The transaction because of which the server is refused; empty if it is used.
        var errant = ""
    }

    @Test(
        .timeLimit(.minutes(5)),
        arguments: [
            History(testDescription: "another last transaction", empty: [], other: [2], errant: "2"),
            History(testDescription: "a covered one", empty: [2], other: [2]),
            History(testDescription: "only covered ones", empty: [1, 2], other: [1, 2]),
            History(testDescription: "another one before the covered one", empty: [2], other: [1, 2], errant: "1"),
            History(
                testDescription: "an empty one that the server itself sent", empty: [2], other: [2], isLogFromServer: true, errant: "2"),
        ])
    func `an empty transaction that covers a server's own is passed over, and the one before it is compared`(history: History) async throws
    {
        let fixture = try makeLog(empty: history.empty)
        if history.isLogFromServer {
            fixture.committed.update {
                $0.state.settings.upstream.facts = UpstreamVariables([.init(name: "server_uuid", value: SourceFile.source.description)])
                $0.state.settings.upstream.factsEpoch = $0.state.epoch
            }
        }
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next())
        let port = try await SourcePort(makeSource(other: history.other))
        upstream.settingsChanged(settings(port))
        upstream.ingestTermChanged(1)
        try await wait { [.running, .blocked].contains(upstream.status.state) }
        #expect(upstream.status.failure?.errant ?? GTIDSet() == SourceFile.set(history.errant))
        #expect(isPulled(port, by: upstream) == history.errant.isEmpty)
        try await stop(upstream, port)
    }

    @Test(.timeLimit(.minutes(5))) func `a dump needs only one connection, and the history is compared as soon as there is another`()
        async throws
    {
        let fixture = try makeLog(empty: [])
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .milliseconds(10))
        var source = makeSource(other: [2])
        source.maxConnections = 1
        let port = try await SourcePort(source)
        upstream.settingsChanged(settings(port))
        upstream.ingestTermChanged(1)
        try await wait { isPulled(port, by: upstream) }
        port.change { $0.maxConnections = .max }
        try await wait { upstream.status.failure?.code == "other_transactions" }
        try await stop(upstream, port)
    }
}
