import Common
import LogFormat
import MySQLClient
import MySQLWire
import Testing

@testable import NodeUpstream

@Suite struct UpstreamPreparationTests {
    private static let uuid = SourceFile.source.description

    private func ours(
        executed: String = "", isFirstContact: Bool = false, startSet: String? = nil, followers: Set<String> = [],
        blocks: [UpstreamBlock] = []
    ) -> UpstreamPreparation.Ours {
        UpstreamPreparation.Ours(
            executed: SourceFile.set(executed), isFirstContact: isFirstContact, startSet: startSet.map(SourceFile.set), serverID: 77,
            serverUUID: SourceID(high: 1, low: 2), heartbeatNanoseconds: 5_000_000_000, followers: followers, blocks: blocks)
    }

    private func row(_ values: [String]) -> ResultSet {
        ResultSet(columns: values.map { ColumnDefinition.text($0) }, rows: [values.map { Array($0.utf8) }])
    }

    private func facts(
        serverID: String = "1", mode: String = "ON", logBin: String = "1", checksum: String = "CRC32", purged: String = ""
    ) -> ResultSet {
        row(["8.4.3", serverID, Self.uuid, mode, logBin, checksum, purged])
    }

    @Test(arguments: [("1", true), ("18446744073709551615", false)])
    func `a limit for the rows of answers is lifted before the variables are read`(limit: String, isLifted: Bool) throws {
        var preparation = UpstreamPreparation(ours())
        try preparation.receive(row(["8.4.3", "1", Self.uuid, "ON", "1", "CRC32", "", limit]))
        guard case .query(let bytes)? = preparation.nextRequest() else {
            Issue.record("no question follows")
            return
        }
        #expect(String(decoding: bytes, as: UTF8.self).hasPrefix("SET SESSION sql_select_limit") == isLifted)
    }

    @Test(
        arguments: [
            (.dump, true, "152", "SET GLOBAL max_connections = 152"), (.dump, true, "151", nil),
            (.dump, false, "152", nil), (.probe, true, "152", nil), (.standby, true, "152", "too_many_connections"),
            (.standby, true, "151", nil),
        ] as [(UpstreamPreparation.Purpose, Bool, String, String?)])
    func `no connection stays in the place that a registered primary reserves for administrators`(
        purpose: UpstreamPreparation.Purpose, isRegistered: Bool, connected: String, expected: String?
    ) throws {
        var ours = ours()
        if isRegistered { ours.primaryUUID = Self.uuid }
        var preparation = UpstreamPreparation(ours, for: purpose)
        var outcome: String?
        try preparation.receive(facts())
        do throws(UpstreamFailure) {
            while case .query(let bytes)? = preparation.nextRequest() {
                let text = String(decoding: bytes, as: UTF8.self)
                if text.hasPrefix("SET GLOBAL") { outcome = text }
                try preparation.receive(text.contains("Threads_connected") ? row([connected, "151"]) : nil)
            }
        } catch { outcome = error.code }
        #expect(outcome == expected)
    }

    @Test(arguments: [(4, true), (5, false), (6, false)] as [(UInt64, Bool)])
    func `a primary that a higher generation has claimed gets no dump`(time: UInt64, isRefused: Bool) throws {
        var (ours, marks) = (ours(), ServerMarks(parsing: ""))
        (ours.primaryUUID, ours.generation) = (Self.uuid, Generation(after: .first, at: time, random: 0))
        marks.generation = GenerationMark(Generation(after: .first, at: 5, random: 0), clusterID: ours.clusterID, serverUUID: Self.uuid)
        var preparation = UpstreamPreparation(ours)
        try preparation.receive(facts())
        #expect(((try? preparation.receive(row([marks.text]))) == nil) == isRefused)
    }

    /// A replica's answer about its only channel.
    private func source(_ uuid: String, state: String) -> ResultSet {
        ResultSet(columns: [.text("Replica_IO_Running"), .text("Source_UUID")], rows: [[Array(state.utf8), Array(uuid.utf8)]])
    }

    /// Answers the questions in order; the failure, or nil when the dump may begin.
    private func run(
        _ preparation: inout UpstreamPreparation, facts: ResultSet, owned: String = "", executed: String = "", sources: ResultSet? = nil,
        expected: Int? = nil, onRequest: (ClientCommand) -> Void = { _ in }
    ) -> UpstreamFailure? {
        var questions = 0
        do throws(UpstreamFailure) {
            while let request = preparation.nextRequest() {
                questions += 1
                onRequest(request)
                guard case .query(let bytes) = request else {
                    try preparation.receive(nil)
                    continue
                }
                let text = String(decoding: bytes, as: UTF8.self)
                if text.contains("@@GLOBAL.gtid_mode") {
                    try preparation.receive(facts)
                } else if text == "SHOW REPLICA STATUS" {
                    if let sources {
                        try preparation.receive(sources)
                    } else {
                        try preparation.receive(ErrorPacket(.specificAccessDenied, "you need the REPLICATION CLIENT privilege"))
                    }
                } else if text.contains("SHOW GLOBAL VARIABLES") {
                    let rows = [["binlog_row_image", "MINIMAL"], ["sql_mode", ""]].map { $0.map { Array($0.utf8) } }
                    try preparation.receive(ResultSet(columns: [.text("Variable_name"), .text("Value")], rows: rows))
                } else if text.contains("gtid_owned") {
                    try preparation.receive(row([owned]))
                } else if text.contains("gtid_executed") {
                    try preparation.receive(row([executed]))
                } else {
                    try preparation.receive(nil)
                }
            }
        } catch { return error }
        let expected = expected ?? (preparation.purpose == .probe ? 5 : 9)
        #expect(questions == expected)
        return nil
    }

    @Test(
        arguments: [("4e11fa47-71ca-11e1-9e33-c80aa9429562:1-5", nil), (SourceFile.source.description + ":1-5", "errant")]
            as [(String, String?)])
    func `a server may lack what a person has accepted, unless it committed that itself`(log: String, code: String?) throws {
        var ours = self.ours()
        ours.executed = try GTIDSet(parsing: log)
        let executed = log.replacing("1-5", with: "1-3")
        ours.acceptedLoss = ours.executed.subtracting(try GTIDSet(parsing: executed))
        var preparation = UpstreamPreparation(ours)
        #expect(run(&preparation, facts: facts(), executed: executed)?.code == code)
        ours.acceptedLoss = GTIDSet()
        preparation = UpstreamPreparation(ours)
        #expect(run(&preparation, facts: facts(), executed: executed)?.code == "errant")
    }

    @Test func `a standby that begins to dump asks for no variables and does not register, and says that it is semi-synchronous`() throws {
        var known = UpstreamPreparation.Facts()
        known.semiSync = SemiSyncSettings([.init(name: "rpl_semi_sync_source_enabled", value: "OFF")])
        var preparation = UpstreamPreparation(ours(), known: known)
        var statements: [String] = []
        let failure = run(&preparation, facts: facts(), expected: 8) {
            if case .query(let text) = $0 { statements.append(String(decoding: text, as: UTF8.self)) }
        }
        #expect(failure == nil)
        #expect(!statements.contains { $0.hasPrefix("SHOW GLOBAL VARIABLES") })
        #expect(statements.last == "SET @rpl_semi_sync_replica = 1, @rpl_semi_sync_slave = 1")
    }

    @Test(arguments: [
        ("OFF", "1", "1", "gtid_mode"), ("ON_PERMISSIVE", "1", "1", "gtid_mode"), ("ON", "0", "1", "log_bin"),
        ("ON", "1", "77", "server_id"),
    ])
    func `an upstream that cannot be pulled from blocks`(mode: String, logBin: String, serverID: String, code: String) {
        var preparation = UpstreamPreparation(ours())
        let failure = run(&preparation, facts: facts(serverID: serverID, mode: mode, logBin: logBin))
        #expect(failure?.kind == .blocked)
        #expect(failure?.code == code)
    }

    @Test func `an unknown variable means another flavour, a denied one a missing grant, anything else another try`() {
        let preparation = UpstreamPreparation(ours())
        #expect(preparation.failure(ErrorPacket(.unknownSystemVariable, "x")).code == "flavour")
        #expect(preparation.failure(ErrorPacket(.unknownSystemVariable, "x")).kind == .blocked)
        #expect(preparation.failure(ErrorPacket(.specificAccessDenied, "x")).code == "access_denied")
        #expect(preparation.failure(ErrorPacket(.specificAccessDenied, "x")).kind == .refused)
        #expect(preparation.failure(ErrorPacket(.serverShutdown, "x")).code == "query_failed")
    }

    @Test func `the first contact begins behind what the upstream purged, or behind the set that was given`() {
        let purged = "\(Self.uuid):1-5"
        var preparation = UpstreamPreparation(ours(isFirstContact: true))
        #expect(run(&preparation, facts: facts(purged: purged), executed: "\(Self.uuid):1-9") == nil)
        #expect(preparation.dumpSet == SourceFile.set("1-5"))
        var given = UpstreamPreparation(ours(isFirstContact: true, startSet: "1-7"))
        #expect(run(&given, facts: facts(purged: purged), executed: "\(Self.uuid):1-9") == nil)
        #expect(given.dumpSet == SourceFile.set("1-7"))
    }

    @Test func `later contacts ask for what is committed, whatever start set was given`() {
        var preparation = UpstreamPreparation(ours(executed: "1-8", startSet: "1-2"))
        #expect(run(&preparation, facts: facts(), executed: "\(Self.uuid):1-9") == nil)
        #expect(preparation.dumpSet == SourceFile.set("1-8"))
        guard case .binlogDumpGTID(let command) = preparation.dumpCommand else {
            Issue.record("no dump by GTID")
            return
        }
        #expect(command.encodedGTIDSet == SourceFile.set("1-8").encoded())
        #expect(command.serverID == 77)
    }

    @Test(
        arguments: [
            (nil, "", 0), ("kb7:3307", "kb7", 3307), ("127.0.0.1:3308", "", 3308), ("0.0.0.0:3309", "", 3309),
            ("\(String(repeating: "n", count: 61)):3310", "", 3310),
        ] as [(String?, String, UInt16)])
    func `the upstream is told where clients reach the node, if others can reach it there`(address: String?, host: String, port: UInt16) {
        var brought = ours()
        brought.address = address.flatMap { HostPort(parsing: $0) }
        var preparation = UpstreamPreparation(brought)
        var commands: [RegisterReplicaCommand] = []
        #expect(run(&preparation, facts: facts()) { if case .registerReplica(let command) = $0 { commands.append(command) } } == nil)
        #expect(commands == [RegisterReplicaCommand(serverID: 77, host: Array(host.utf8), port: port)])
    }

    @Test func `what the upstream purged and we lack is named`() {
        var preparation = UpstreamPreparation(ours(executed: "1-3"))
        let failure = run(&preparation, facts: facts(purged: "\(Self.uuid):1-5"), executed: "\(Self.uuid):1-9")
        #expect(failure?.code == "purged")
        #expect(failure?.kind == .blocked)
        #expect(failure?.missing == SourceFile.set("4-5"))
    }

    @Test(arguments: [(true, false, true), (false, false, false), (true, true, false)])
    func `only a registered primary is read in spite of purged transactions, and only of a stranger's`(
        isRegistered: Bool, isKnown: Bool, isRead: Bool
    ) {
        let stranger = "11111111-1111-1111-1111-111111111111"
        var log = ours(executed: "1-3")
        (log.primaryUUID, log.ownSources) = (isRegistered ? Self.uuid : "", isKnown ? [Self.uuid, stranger] : [Self.uuid])
        var preparation = UpstreamPreparation(log)
        // A registered primary is also asked for its marks, and whether it is full.
        let failure = run(
            &preparation, facts: facts(purged: "\(stranger):1-5"), executed: "\(Self.uuid):1-9,\(stranger):1-5", expected: 11)
        #expect(failure?.code == (isRead ? nil : "purged"))
    }

    @Test(arguments: [false, true]) func `a paused archive is advised before a skip`(isPaused: Bool) {
        var log = ours(executed: "1-3")
        log.isArchivePaused = isPaused
        var preparation = UpstreamPreparation(log)
        let hint = run(&preparation, facts: facts(purged: "\(Self.uuid):1-5"), executed: "\(Self.uuid):1-9")?.hint ?? ""
        #expect(hint.contains("recover --from-archive") == isPaused && hint.hasSuffix("upstream skip --gtid \(Self.uuid):4-5"))
    }

    @Test func `what we hold and the upstream does not know is named`() {
        var preparation = UpstreamPreparation(ours(executed: "1-12"))
        let failure = run(&preparation, facts: facts(), executed: "\(Self.uuid):1-9")
        #expect(failure?.code == "errant")
        #expect(failure?.errant == SourceFile.set("10-12"))
        // The server lacks transactions that it committed itself. It will give their GTIDs to new transactions, and then nothing shows that it lost
        // any.
        #expect(failure?.kind == .barred)
    }

    @Test(arguments: [("Yes", UpstreamFailure.Kind.blocked), ("Connecting", .blocked), ("No", .barred)])
    func `a server that lacks its own transactions may get them back while it replicates`(state: String, kind: UpstreamFailure.Kind) {
        var preparation = UpstreamPreparation(ours(executed: "1-12"))
        let other = source("4e11fa47-71ca-11e1-9e33-c80aa9429562", state: state)
        let failure = run(&preparation, facts: facts(), executed: "\(Self.uuid):1-9", sources: other)
        #expect(failure?.code == "errant")
        #expect(failure?.kind == kind)
        #expect(failure?.isCatchingUp == (state == "Yes"))
    }

    /// - Parameter alone: transactions that only the earlier candidate has.
    @Test(
        arguments: [
            ("neither replicates", [:], [:], "", false),
            ("the one in use replicates from it", [:], ["a": false], "5-6", true),
            ("it replicates from the one in use", ["b": true], [:], "", true),
            ("it replicates from the one in use, and has transactions of its own", ["b": true], [:], "5-6", false),
            ("it has lost the one in use", ["b": false], [:], "", false),
            ("both replicate from a third one", ["c": true], ["c": true], "", true),
            ("only the one in use replicates, from a third one that may have been promoted", [:], ["c": true], "", false),
        ] as [(String, [String: Bool], [String: Bool], String, Bool)])
    func `an earlier candidate takes the place of the one in use if nothing is lost by it`(
        name: String, sources: [String: Bool], currentSources: [String: Bool], alone: String, canReplace: Bool
    ) {
        var (earlier, current) = (UpstreamPreparation.Facts(), UpstreamPreparation.Facts())
        (earlier.serverUUID, earlier.sources) = ("a", sources)
        (current.serverUUID, current.sources) = ("b", currentSources)
        #expect(earlier.canReplace(current, unique: SourceFile.set(alone)) == canReplace, "\(name)")
        earlier.sources = nil
        current.sources = nil
        #expect(!earlier.canReplace(current, unique: GTIDSet()))
        // One server under two names.
        #expect(earlier.canReplace(earlier, unique: GTIDSet()))
    }

    @Test func `a server that lacks another server's transactions may yet get them`() {
        let other = "4e11fa47-71ca-11e1-9e33-c80aa9429562:1-3"
        var brought = ours()
        brought.executed = SourceFile.set("1-9").union((try? GTIDSet(parsing: other)) ?? GTIDSet())
        var preparation = UpstreamPreparation(brought)
        let failure = run(&preparation, facts: facts(), executed: "\(Self.uuid):1-9")
        #expect(failure?.code == "errant")
        #expect(failure?.kind == .blocked)
        #expect(failure?.errant.description == other)
    }

    @Test func `a server that follows this cluster is no source, by its own word or by that of our nodes`() {
        var preparation = UpstreamPreparation(ours(executed: "1-12"))
        // The server may lack its own transactions while it gets them from this cluster.
        let us = "\(SourceID(high: 1, low: 2))"
        let failure = run(&preparation, facts: facts(), executed: "\(Self.uuid):1-9", sources: source(us, state: "Yes"))
        #expect(failure?.code == "follows")
        #expect(preparation.facts.executed == SourceFile.set("1-9"))
        preparation = UpstreamPreparation(ours())
        #expect(run(&preparation, facts: facts(), sources: source(us, state: "No")) == nil)
        preparation = UpstreamPreparation(ours(followers: [Self.uuid]))
        #expect(run(&preparation, facts: facts())?.code == "follows")
        preparation = UpstreamPreparation(ours(followers: ["4e11fa47-71ca-11e1-9e33-c80aa9429562"]))
        #expect(run(&preparation, facts: facts()) == nil)
    }

    @Test func `a server that is barred stays so, whatever it has now`() {
        let block = UpstreamBlock(
            serverUUID: Self.uuid, code: "errant", message: "it lacked 5", hint: "", gtids: SourceFile.set("5"))
        var preparation = UpstreamPreparation(ours(executed: "1-9", blocks: [block]))
        let failure = run(&preparation, facts: facts(), executed: "\(Self.uuid):1-90")
        #expect(failure?.kind == .barred)
        #expect(failure?.message == "it lacked 5")
        #expect(failure?.errant == SourceFile.set("5"))
    }

    @Test func `the last transaction of the server's own that both have is compared`() {
        var preparation = UpstreamPreparation(ours(executed: "1-9"))
        #expect(run(&preparation, facts: facts(), executed: "\(Self.uuid):1-90") == nil)
        #expect(preparation.comparable == SourceFile.gtid(9))
        preparation = UpstreamPreparation(ours(executed: "1-9"))
        #expect(run(&preparation, facts: facts(purged: "\(Self.uuid):1-9"), executed: "\(Self.uuid):1-90") == nil)
        #expect(preparation.comparable == nil)

        let comparison = UpstreamPreparation(ours(), for: .compare(SourceFile.gtid(9), executed: SourceFile.set("1-90")))
        guard case .binlogDumpGTID(let command) = comparison.dumpCommand else {
            Issue.record("no dump by GTID")
            return
        }
        #expect(command.serverID == 0)
        #expect(command.encodedGTIDSet == SourceFile.set("1-8").union(SourceFile.set("10-90")).encoded())
    }

    @Test(arguments: [("8.0.21", "SHOW SLAVE STATUS"), ("5.7.44-log", "SHOW SLAVE STATUS"), ("8.0.22", "SHOW REPLICA STATUS")])
    func `what a server replicates from is asked in its own words`(version: String, question: String) throws {
        var preparation = UpstreamPreparation(ours())
        try preparation.receive(row([version, "1", Self.uuid, "ON", "1", "CRC32", ""]))
        #expect(preparation.nextRequest() == .query(Array(question.utf8)))
    }

    @Test func `a look asks nothing that another connection would notice, and learns what the server is like`() {
        var preparation = UpstreamPreparation(ours(), for: .probe)
        #expect(run(&preparation, facts: facts()) == nil)
        #expect(preparation.facts.variables["binlog_row_image"] == "MINIMAL")
        #expect(preparation.facts.variables["sql_mode"] == "")
        #expect(preparation.facts.variables["binlog_row_metadata"] == nil)
    }

    @Test func `a transaction that waits for its acknowledgement is owned, and no errant one`() {
        var preparation = UpstreamPreparation(ours(executed: "1-12"))
        let failure = run(
            &preparation, facts: facts(), owned: "\(Self.uuid):10#41:11#42:12#74e11fa47-71ca-11e1-9e33-c80aa9429562:5#3",
            executed: "\(Self.uuid):1-9")
        #expect(failure == nil)
        #expect(preparation.facts.owned.isSubset(of: SourceFile.set("10-12")) == false)
        #expect(SourceFile.set("10-12").isSubset(of: preparation.facts.owned))
    }

    @Test func `owned transactions of several sources and tags are read as MySQL writes them`() throws {
        let (first, second) = ("11111111-2222-3333-4444-555555555555", "ebcdb99b-0095-11f2-ae0e-02fc00000001")
        var preparation = UpstreamPreparation(ours())
        #expect(run(&preparation, facts: facts(), owned: "\(first):9#12:3#10\(first):abc:2#14\(second):only:4#15:8#17") == nil)
        #expect(preparation.facts.owned == (try GTIDSet(parsing: "\(first):3:9:abc:2,\(second):only:4:8")))
    }

    @Test(arguments: ["not a set", "\(uuid):0", "\(uuid):5-"])
    func `a set that cannot be read is worth another try`(text: String) {
        var preparation = UpstreamPreparation(ours())
        #expect(run(&preparation, facts: facts(), executed: text)?.code == "query_failed")
        var other = UpstreamPreparation(ours())
        #expect(run(&other, facts: facts(purged: text))?.kind == .retry)
    }

    @Test func `an answer without a row, or with too few columns, is worth another try`() {
        var preparation = UpstreamPreparation(ours())
        #expect(throws: UpstreamFailure.self) { try preparation.receive(nil) }
        #expect(throws: UpstreamFailure.self) { try preparation.receive(self.row(["8.4.3", "1"])) }
    }

    @Test(arguments: [("CRC32", ChecksumAlgorithm.crc32), ("crc32", .crc32), ("NONE", .none)])
    func `the checksum that the upstream writes is known before its first event`(text: String, algorithm: ChecksumAlgorithm) {
        var preparation = UpstreamPreparation(ours())
        #expect(run(&preparation, facts: facts(checksum: text)) == nil)
        #expect(preparation.facts.checksum == algorithm)
    }
}
