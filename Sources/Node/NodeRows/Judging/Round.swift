import Common
import MySQLClient

/// Asks whether some keys differ between the primary and one replica, while both go on committing. It takes no lock, and stops no applier.
///
/// 1. It marks the end of the log, and reads the primary once the primary has come that far.
/// 2. It reads the replica once the replica has all that the first read can have seen.
/// 3. It reads the primary again once the primary has all that the replica can have seen.
/// 4. It reads the log from the mark on, once the log has all that the second read can have seen.
///
/// So the replica's moment lies between the two of the primary, and the log has all three. ``Verdict`` judges each key. A round never waits:
/// ``advance()`` returns if a server has not come far enough, and the scan goes on meanwhile.
struct Round {
    /// What the keys stand for.
    enum Subject {
        case rows(TablePair)
        /// The names of a table's columns.
        case columns(of: TableName)
        /// See ``Catalog/objects(in:at:)``.
        case objects(in: String)
    }

    /// The two servers, and the log between them.
    struct Parties {
        let primary: ComparedServer
        let replica: ComparedServer
        /// See ``Verdict/init(first:replica:second:trace:isStrict:)``.
        let isStrict: Bool
        let log: any ComparisonLog
    }

    /// The verdict about a key, and the hash of what the replica has for it.
    typealias Judged = (key: RowKey, verdict: Verdict, replicaHash: [UInt8])

    /// The server or the log that the round waits for.
    enum Stage { case primary, replica, primaryAgain, log }

    /// A replica that lags this much gets a later pass.
    static let maxLagSeconds: UInt64 = 600
    private static let maxWaitMilliseconds: UInt64 = (maxLagSeconds + 60) * 1000

    private let subject: Subject
    private let parties: Parties
    private let mark: LogMark
    /// The keys that no read has settled yet.
    private(set) var keys: [RowKey]
    private(set) var stage = Stage.primary
    private var awaited: GTIDSet
    private var deadline = MonotonicTime.inMilliseconds(Self.maxWaitMilliseconds)
    private var first: [RowKey: RowVersion] = [:], replica: [RowKey: RowVersion] = [:], second: [RowKey: RowVersion] = [:]

    init(about keys: [RowKey], of subject: Subject, _ parties: Parties) {
        (self.keys, self.subject, self.parties, mark) = (keys, subject, parties, parties.log.end)
        awaited = mark.executed
    }

    /// Takes the next step if its server has come far enough.
    ///
    /// - Returns: nil until the round has ended, and then the keys that are not equal.
    mutating func advance() throws(ComparisonFailure) -> [Judged]? {
        let (primary, log) = (parties.primary, parties.log)
        let server = stage == .replica ? parties.replica : primary
        guard try stage == .log ? log.contains(awaited) : server.has(awaited) else {
            guard .now < deadline else { throw .unreadable(server: server.name, reason: "a server or the log does not catch up") }
            return nil
        }
        switch stage {
        case .primary:
            first = try read(primary)
            // A commit is visible a moment before its GTID, and it is in the log by then if commits wait for the cluster.
            wait(for: .replica, toHave: try commitsOfPrimary(at: primary).union(log.end.executed))
        case .replica:
            replica = try read(server)
            keys.removeAll { RowVersion.match(first[$0], replica[$0]) }
            // A replica that reads from the primary itself can be ahead of the log.
            wait(for: .primaryAgain, toHave: try commitsOfPrimary(at: server).union(log.end.executed))
        case .primaryAgain:
            second = try read(primary)
            keys.removeAll { RowVersion.match(second[$0], replica[$0]) }
            wait(for: .log, toHave: try commitsOfPrimary(at: primary))
        case .log: return try judge()
        }
        return keys.isEmpty ? [] : nil
    }

    /// Other GTIDs of a server may never come through the log, such as those of an imported dump.
    private func commitsOfPrimary(at server: ComparedServer) throws(ComparisonFailure) -> GTIDSet {
        try server.executed().committed(at: parties.primary.serverUUID)
    }

    private mutating func wait(for next: Stage, toHave gtids: GTIDSet) {
        (stage, awaited, deadline) = (next, gtids, .inMilliseconds(Self.maxWaitMilliseconds))
    }

    private func read(_ server: ComparedServer) throws(ComparisonFailure) -> [RowKey: RowVersion] {
        let present: [RowKey]
        switch subject {
        case .rows(let pair): return try pair.versions(of: keys, at: server, isPrimary: server === parties.primary)
        case .columns(let table): present = try ComparedTable.columns(of: table, at: server).map { [$0.foldedName] }
        case .objects(let database): present = try Catalog.objects(in: database, at: server)
        }
        return Dictionary(present.map { ($0, RowVersion()) }) { first, _ in first }
    }

    private func judge() throws(ComparisonFailure) -> [Judged] {
        var evidence: LogEvidence
        switch subject {
        case .columns(let table): evidence = LogEvidence(statementsAbout: table)
        case .objects(let database): evidence = LogEvidence(statementsAbout: TableName(database: database, table: ""))
        case .rows(let pair):
            // Row events are matched by the definition. It is read before the log, so the log shows any later change. A schema change that
            // visits one server after the other is not in the log.
            for (table, server) in [(pair.primary, parties.primary), (pair.replica, parties.replica)] {
                guard try ComparedTable(table.name, at: server) == table else {
                    throw .unreadable(server: server.name, reason: "its definition keeps changing")
                }
            }
            evidence = LogEvidence(about: keys, of: pair.primary, ancestors: try pair.primary.ancestors(at: parties.primary))
        }
        // Damage of the log is found and reported by the node's own checks.
        do { try parties.log.read(after: mark, into: &evidence) } catch { evidence.addUnknown() }
        return keys.map { key in
            let verdict = Verdict(
                first: first[key], replica: replica[key], second: second[key], trace: evidence.trace(of: key), isStrict: parties.isStrict)
            return (key, verdict, replica[key]?.exact ?? [])
        }.filter { $0.verdict != .equal }
    }
}
