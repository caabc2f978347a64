import Common
import LogFormat
import LogStore
import MySQLWire
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodePeers
@testable import NodeServing

/// Opens the data directories that earlier releases have written: see `Tests/Fixtures/README.md`.
@Suite struct ReleasedLogTests {
    /// What a release has stored in its data directory.
    struct Stored: Sendable, CustomTestStringConvertible {
        var level: FeatureLevel
        var node: String
        var executed: String
        /// The names under which replicas see the binlog files.
        var files: [String]
        /// The current password of the user `repl`, or the file in the fixture that has it.
        var password: Password

        var testDescription: String { level.release }
    }

    enum Password: Sendable {
        case text(String)
        case file(String)
    }

    private static let all: [Stored] = [
        Stored(
            level: .one, node: "k", executed: "15059e39-fc87-11f1-b2c5-02fc00000001:1-69:audit:1",
            files: ["binlog.000001", "binlog.000002"], password: .text("repl-pw")),
        Stored(
            level: .two, node: "n1", executed: "864570d7-0927-11f2-a993-9b9f4b9a24e4:1-2,8652adc1-0927-11f2-8f18-5eaa3a2405af:1-4",
            files: ["binlog.000001", "binlog.000002", "e2-binlog.000001"], password: .text("first-password")),
        Stored(
            level: .three, node: "n1", executed: "8bda35c6-0927-11f2-bca5-fa1ea3d74f04:1-4,8be9491f-0927-11f2-bff9-22bb4115a4f6:1-2",
            files: ["binlog.000001", "binlog.000002", "e2-binlog.000001"], password: .text("second-password")),
        Stored(
            level: .four, node: "k", executed: "a9e62b74-00ac-11f2-9673-02fc00000001:1-14,aaf6d07c-00ac-11f2-8e75-02fc00000001:1-13",
            files: ["binlog.000001", "e2-binlog.000001"], password: .text("repl-pw")),
        Stored(
            level: .five, node: "k", executed: "2019fe6a-015a-11f2-b922-02fc00000001:1-14,2483be4e-015a-11f2-8161-02fc00000001:1-13",
            files: ["binlog.000001", "e2-binlog.000001"], password: .text("repl-pw")),
        Stored(
            level: .six, node: "k", executed: "1bcb17bb-0417-11f2-9e16-02fc00000001:1-14,1c96c8a0-0417-11f2-802c-02fc00000001:1-13",
            files: ["binlog.000001", "binlog_kb.000002"], password: .text("repl-pw")),
        Stored(
            level: .seven, node: "kb1", executed: "75399939-0927-11f2-8625-106ffda74d8c:1-2,7546aed1-0927-11f2-9058-8a5b28b71d6a:1-12",
            files: ["binlog.000001", "binlog.000002", "binlog_kb.000003"], password: .file("shop/repl.password")),
        Stored(
            level: .eight, node: "kb1", executed: "4884ba75-0927-11f2-90b8-760bd50ab361:1-2,489c216c-0927-11f2-bb76-7811ef799271:1-12",
            files: ["binlog.000001", "binlog.000002", "binlog_kb.000003"], password: .file("shop/repl.password")),
    ]

    /// Opens a copy of the data directory that was written at a feature level.
    private func withLog(_ level: FeatureLevel, _ body: (Log, LogState, TemporaryFolder) throws -> Void) throws {
        let stored = try #require(Self.all.first { $0.level == level })
        let folder = try ReleasedFiles.unpack(level.release)
        defer { withExtendedLifetime(folder) {} }
        let log = try Log.open(directory: folder.path("data"), options: LogOptions(name: stored.node))
        defer { log.stop() }
        try body(log, try #require(log.recovered.state), folder)
    }

    private func servedFiles(_ log: Log, _ state: LogState) -> [String] {
        let snapshot = CommittedLog.Snapshot(state: state, visibleIndex: state.visibleIndex, purged: log.catalog.purgedSet(state))
        let files = BinlogFiles(SegmentIndexCache(files: log.indexFiles, catalog: log.catalog))
        let segments = log.catalog.segments().filter { $0.startState.epoch > 0 }
        return files.files(in: segments, snapshot).map { String(decoding: $0.name, as: UTF8.self) }
    }

    private func account(in state: LogState, _ folder: TemporaryFolder) throws -> Account {
        try #require(try Sealer(file: folder.path("secret"), makesKey: false).accounts(state.settings)["repl"])
    }

    private func verifier(_ password: String) -> PasswordVerifier { PasswordVerifier(SecretBytes(password.utf8)) }

    // MARK: - Every level

    @Test(arguments: all) func `the directory opens with its GTID set, its file names and its user`(stored: Stored) throws {
        try withLog(stored.level) { log, state, folder in
            #expect(state.settings.featureLevel == stored.level)
            #expect(state.executed.description == stored.executed)
            #expect(servedFiles(log, state) == stored.files)
            let password =
                switch stored.password {
                case .text(let text): text
                case .file(let name): String(folder.text(name).prefix { !$0.isNewline })
                }
            let account = try account(in: state, folder)
            #expect(account.password == verifier(password))
        }
    }

    @Test(arguments: all) func `each transaction of the GTID set is in the log once`(stored: Stored) throws {
        try withLog(stored.level) { log, state, _ in
            var found: [GTID] = []
            try log.catalog.forEachEntry(from: 1, through: state.index) { header, payload in
                #expect(CRC32C.checksum(of: payload) == header.payloadChecksum)
                guard header.kind == .events else { return }
                var events = EventCursor(payload)
                while let event = try events.next() {
                    guard event.type.opensGroup else { continue }
                    if let gtid = try GTIDEvent(decoding: events.event, checksum: .crc32).gtid { found.append(gtid) }
                }
            }
            var gtids = GTIDSet()
            for gtid in found { gtids.insert(gtid) }
            #expect(gtids == state.executed && Set(found).count == found.count)
        }
    }

    @Test(arguments: all.filter { $0.level < .eight })
    func `the settings and the file names stay when the level is raised`(stored: Stored) throws {
        try withLog(stored.level) { log, state, folder in
            var factory = EntryFactory(state: state)
            var settings = state.settings
            settings.raiseFeatureLevel(to: .oldestWritten)
            log.submit(LogWrite(entries: [try factory.settings(settings, term: state.term, commitIndex: state.index)]))
            _ = try log.step()
            log.stop()
            let reopened = try Log.open(directory: folder.path("data"), options: LogOptions(name: stored.node))
            defer { reopened.stop() }
            let raised = try #require(reopened.recovered.state)
            #expect(raised.settings == settings && raised.executed == state.executed)
            #expect(servedFiles(reopened, raised) == stored.files)
        }
    }

    // MARK: - What each level has added

    @Test func `level 2 has the times of segments and the variables of the upstream`() throws {
        try withLog(.two) { log, state, _ in
            #expect(log.catalog.segments().map(\.startState.segmentBeganAt) == [0, 1_799_167_578, 1_799_167_581])
            #expect(state.hasFilePrefix && state.epoch == 2)
            let settings = state.settings
            #expect(settings.upstream.urls == ["mysql://root@127.0.0.1:28072?compression=zstd"])
            #expect(!settings.upstream.facts.isEmpty && settings.upstream.factsEpoch == 2)
            #expect(settings.retainBytes == 200 << 20)
            #expect(settings.consumers.map(\.name) == ["cdc"] && settings.consumers.map(\.holdBytes) == [5 << 30])
        }
    }

    @Test func `level 3 has an old password that works until its time ends`() throws {
        try withLog(.three) { _, state, folder in
            // 2027-01-06T16:46:31Z
            let end: UInt64 = 1_799_253_991
            let account = try account(in: state, folder)
            #expect(account.verifiers(at: end - 1) == [verifier("second-password"), verifier("first-password")])
            #expect(account.verifiers(at: end) == [verifier("second-password")])
        }
    }

    @Test func `level 4 has registered servers and their primary`() throws {
        try withLog(.four) { _, state, _ in
            let settings = state.settings
            #expect(settings.failover.servers.map(\.name) == ["db1", "db2"])
            #expect(settings.failover.servers.map(\.address) == ["127.0.0.1:28091", "127.0.0.1:28092"])
            #expect(settings.failover.openPrimary?.name == "db2" && settings.failover.epoch == 2)
            #expect(settings.users.map(\.name).sorted() == ["cdc", "repl"] && settings.retainBytes == 500 << 30)
        }
    }

    @Test(arguments: [FeatureLevel.five, .six])
    func `levels 5 and 6 have zones, the history, an archive and access to definitions`(level: FeatureLevel) throws {
        try withLog(level) { _, state, _ in
            let settings = state.settings
            #expect(settings.failover.servers.map(\.zone).contains("east") && settings.failover.openPrimary?.name == "db2")
            #expect(settings.history.events.contains { $0.kind == .promoted && $0.to == "db2" })
            #expect(settings.archive?.url.hasSuffix("kingbus-compat-archive") == true)
            #expect(settings.users.filter(\.getsDefinitions).map(\.name) == ["cdc"])
            #expect((state.fileNumbering != nil) == (level == .six))
        }
    }

    @Test(arguments: [FeatureLevel.seven, .eight])
    func `levels 7 and 8 have what the cluster configuration file has set`(level: FeatureLevel) throws {
        try withLog(level) { _, state, _ in
            let settings = state.settings
            #expect(settings.name == "shop" && state.membership.members.map(\.name) == ["kb1", "kb2", "kb3"])
            #expect(settings.retainBytes == 200 << 20 && settings.segmentSize == 16 << 20)
            #expect(settings.tls.isRequired && settings.archive?.url == "file:///srv/example/archive")
            #expect(settings.history.events.contains { $0.kind == .promoted && $0.to == "db2" })
            let failover = settings.failover
            #expect(failover.isAutomatic && failover.openPrimary?.name == "db2" && failover.servers.map(\.zone) == ["", "east"])
            #expect(failover.policy.detectSeconds == 30 && failover.policy.refusalTime == .after(milliseconds: 2000))
            #expect(failover.policy.targetLagSeconds == (level == .eight ? 10 : nil))
            #expect(failover.servers.filter { $0.durability != .synced }.map(\.name) == (level == .eight ? ["db1"] : []))
        }
    }

    // MARK: - Other files of the data directory

    @Test(arguments: [FeatureLevel.five, .six, .seven, .eight])
    func `each closed segment has an index file with its GTIDs`(level: FeatureLevel) throws {
        try withLog(level) { log, _, _ in
            var gtids = GTIDSet()
            for next in log.catalog.segments().dropFirst().map(\.startState) {
                let index = try #require(log.indexFiles.index(ofSegmentBefore: next))
                #expect((index.parts == nil) == (level == .five), "only KBT2 has the parts of files")
                for mark in index.marks { gtids = gtids.union(mark.gtids) }
                #expect(gtids == next.executed)
            }
            #expect(!gtids.isEmpty)
        }
    }

    @Test(arguments: [FeatureLevel.seven, .eight]) func `the file about the peers has both other members`(level: FeatureLevel) throws {
        try withLog(level) { _, state, folder in
            let memories = PeerMemoryFile(path: folder.path("data/peers.json")).read()
            #expect(memories.values.map(\.keptIndex) == [state.index, state.index])
        }
    }
}
