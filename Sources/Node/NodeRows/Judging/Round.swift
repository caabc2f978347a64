import Common
import MySQLClient

/// Asks whether some keys differ between the primary and one replica, while both go on committing. It takes no lock, and stops no applier.
///
/// 1. It marks the end of the log, and reads the primary once the primary has come that far.
/// 2. It reads the replica once the replica has all that the first read can have seen.
/// 3. It reads the primary again once the primary has all that the replica can have seen.
/// 4. It reads the log from the mark on, once the log has all that the second read can have seen.
/// 5. If the log has a whole row, which makes the key equal, it waits until the replica has applied that row without an error.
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

    /// The server or the log that the round waits for, and then reads.
    enum Stage { case primary, replica, primaryAgain, log, applier }

    /// A replica that lags this much gets a later pass.
    static let maxLagSeconds: UInt64 = 600
    private static let maxWaitMilliseconds: UInt64 = (maxLagSeconds + 60) * 1000
    /// The most keys in one query. With many more, MySQL exceeds `range_optimizer_max_mem_size`, and scans the table.
    private static let maxKeysInQuery = 200
    /// A row may have a few bytes, or many megabytes. So the next query gets more keys only if the last one took less than this.
    private static let quickSeconds = 0.025

    private let subject: Subject
    private let parties: Parties
    /// The keys that no read has settled yet.
    private(set) var keys: [RowKey]
    private(set) var stage = Stage.primary
    /// Counts the calls of ``advance()`` that have not only waited.
    private(set) var stepCount = 0
    private var awaited: GTIDSet
    private var deadline = MonotonicTime.inMilliseconds(Self.maxWaitMilliseconds)
    /// What the server of each stage has returned, and for how many keys the present one was asked.
    private var versions: [Stage: [RowKey: RowVersion]] = [:]
    private var askedCount = 0, keysInQuery = 1
    /// The part of the log that is not read yet. Its end is known once the log has come far enough.
    private var mark: LogMark, end: LogMark?
    private var evidence: LogEvidence?

    init(about keys: [RowKey], of subject: Subject, _ parties: Parties) {
        (self.keys, self.subject, self.parties, mark) = (keys, subject, parties, parties.log.end)
        awaited = mark.executed
    }

    /// Takes the next step if its server has come far enough.
    ///
    /// - Returns: nil until the round has ended, and then the keys that are not equal.
    mutating func advance() throws(ComparisonFailure) -> [Judged]? {
        let (primary, log) = (parties.primary, parties.log)
        let server = stage == .replica || stage == .applier ? parties.replica : primary
        guard try stage == .log ? log.contains(awaited) : server.has(awaited) else {
            guard .now < deadline else { throw .unreadable(server: server.name, reason: "a server or the log does not catch up") }
            return nil
        }
        stepCount += 1
        switch stage {
        case .primary:
            guard try readNextKeys(at: primary) else { return nil }
            // A commit is visible a moment before its GTID, and it is in the log by then if commits wait for the cluster.
            wait(for: .replica, toHave: try commitsOfPrimary(at: primary).union(log.end.executed))
        case .replica:
            guard try readNextKeys(at: server) else { return nil }
            removeKeys(matching: .primary)
            // A replica that reads from the primary itself can be ahead of the log.
            wait(for: .primaryAgain, toHave: try commitsOfPrimary(at: server).union(log.end.executed))
        case .primaryAgain:
            guard try readNextKeys(at: primary) else { return nil }
            removeKeys(matching: .primaryAgain)
            wait(for: .log, toHave: try commitsOfPrimary(at: primary))
        case .log:
            guard let end = try readLog() else { return nil }
            guard keys.contains(where: { evidence?.trace(of: $0) == .rewritten }) else { return verdicts }
            wait(for: .applier, toHave: end.executed)
        case .applier: return verdicts
        }
        return keys.isEmpty ? [] : nil
    }

    /// Other GTIDs of a server may never come through the log, such as those of an imported dump.
    private func commitsOfPrimary(at server: ComparedServer) throws(ComparisonFailure) -> GTIDSet {
        try server.executed().committed(at: parties.primary.serverUUID)
    }

    private mutating func wait(for next: Stage, toHave gtids: GTIDSet) {
        (stage, awaited, deadline, askedCount) = (next, gtids, .inMilliseconds(Self.maxWaitMilliseconds), 0)
    }

    /// Runs one query, and returns whether the server has now been asked for all keys.
    private mutating func readNextKeys(at server: ComparedServer) throws(ComparisonFailure) -> Bool {
        let present: [RowKey]
        switch subject {
        case .rows(let pair):
            let asked = keys[askedCount...].prefix(pair.key == nil ? keys.count : keysInQuery)
            let found = try pair.versions(of: asked, at: server, isPrimary: server === parties.primary)
            // A collation can also select a row whose key has other bytes.
            for key in asked { versions[stage, default: [:]][key] = found[key] }
            keysInQuery = server.lastSeconds < Self.quickSeconds ? min(4 * keysInQuery, Self.maxKeysInQuery) : max(1, keysInQuery / 2)
            askedCount += asked.count
            return askedCount == keys.count
        case .columns(let table): present = try ComparedTable.columns(of: table, at: server).map { [$0.foldedName] }
        case .objects(let database): present = try Catalog.objects(in: database, at: server)
        }
        versions[stage] = Dictionary(present.map { ($0, RowVersion()) }) { first, _ in first }
        return true
    }

    /// Settles the keys for which the replica has what the primary had in one of its reads.
    private mutating func removeKeys(matching read: Stage) {
        keys = keys.filter { !RowVersion.match(versions[read]?[$0], versions[.replica]?[$0]) }
    }

    /// Reads a part of the log, and returns its end once all is read.
    private mutating func readLog() throws(ComparisonFailure) -> LogMark? {
        if evidence == nil { evidence = try emptyEvidence() }
        guard var evidence = evidence.take() else { return nil }
        let (end, start) = (end ?? parties.log.end, MonotonicTime.now)
        var next: LogMark?
        // Damage of the log is found and reported by the node's own checks.
        do { next = try parties.log.read(from: mark, to: end, into: &evidence) } catch { evidence.addUnknown() }
        // The leader's disk is as busy as the primary may be.
        parties.primary.rest(forWorkSince: start)
        (self.evidence, self.end, mark) = (evidence, end, next ?? end)
        return next == nil ? end : nil
    }

    private func emptyEvidence() throws(ComparisonFailure) -> LogEvidence {
        switch subject {
        case .columns(let table): return LogEvidence(statementsAbout: table)
        case .objects(let database): return LogEvidence(statementsAbout: TableName(database: database, table: ""))
        case .rows(let pair):
            // Row events are matched by the definition. It is read before the log's end is taken, so the log shows any later change. A schema
            // change that visits one server after the other is not in the log.
            for (table, server) in [(pair.primary, parties.primary), (pair.replica, parties.replica)] {
                guard try ComparedTable(table.name, at: server) == table else {
                    throw .unreadable(server: server.name, reason: "its definition keeps changing")
                }
            }
            return LogEvidence(about: keys, of: pair.primary, ancestors: try pair.primary.ancestors(at: parties.primary))
        }
    }

    private var verdicts: [Judged] {
        keys.map { key in
            let replica = versions[.replica]?[key]
            let verdict = Verdict(
                first: versions[.primary]?[key], replica: replica, second: versions[.primaryAgain]?[key],
                trace: evidence?.trace(of: key) ?? .touched, isStrict: parties.isStrict)
            return (key, verdict, replica?.exact ?? [])
        }.filter { $0.verdict != .equal }
    }
}
