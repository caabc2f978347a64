import LogFormat

/// Decides when a pass begins, who takes part, and how long it waits for a server. It has no IO and no clock. Servers are named by their
/// `server_uuid`, and times are seconds since 1970.
struct PassSchedule {
    enum Action: Equatable {
        case idle
        /// Begins a pass with these servers, in the place of a running one.
        case begin([String], startedAt: UInt64)
        /// Compares these replicas with the primary.
        case run([String])
        /// Takes servers out of the pass. They get a later one.
        case drop([String])
        /// Gives up a pass that has no replica left.
        case abandon
    }

    /// From the end of one pass to the start of the next.
    static let intervalSeconds: UInt64 = 7 * 86_400
    /// One scan of the primary serves all replicas, so a pass takes along those that were last compared this long ago.
    private static let alongSeconds: UInt64 = 86_400
    /// Servers are registered one after another. A pass that is younger than this begins again for a new one.
    private static let youngSeconds: UInt64 = 600
    /// A pass waits for a server as long as the pass has run, because that is what repeating it costs; but within these limits.
    private static let waitSeconds: ClosedRange<UInt64> = 15...600
    /// After a server has left a pass, no pass begins for it during this time, unless it is requested.
    private static let retrySeconds: UInt64 = 60

    /// The time at which each server that the pass waits for leaves it.
    private var deadlines: [String: UInt64] = [:]
    /// Of these, the servers whose connection has failed. They look comparable, so only progress shows that they are back.
    private var failing: Set<String> = []
    private var droppedAt: [String: UInt64] = [:]

    /// Whether a server was never compared, or too long ago.
    static func isDue(_ server: String, in record: RowRecord, at now: UInt64, after seconds: UInt64 = intervalSeconds) -> Bool {
        record[server].comparedAt.map { now >= $0 + seconds } ?? true
    }

    /// Records that a replica's connection has failed.
    mutating func recordTrouble(at server: String, in record: RowRecord, at now: UInt64) {
        failing.insert(server)
        beginWaiting(for: server, in: record, at: now)
    }

    private mutating func beginWaiting(for server: String, in record: RowRecord, at now: UInt64) {
        guard let startedAt = record.pass?.startedAt, deadlines[server] == nil else { return }
        deadlines[server] = now + min(max(now - min(now, startedAt), Self.waitSeconds.lowerBound), Self.waitSeconds.upperBound)
    }

    /// Records that the pass has moved on with all its servers.
    mutating func recordProgress() { failing = [] }

    /// - Parameter replicas: those that can be compared now.
    mutating func decide(_ record: RowRecord, primary: String, replicas: [String], at now: UInt64) -> Action {
        droppedAt = droppedAt.filter { now < $0.value + Self.retrySeconds }
        let ready = replicas.filter { droppedAt[$0] == nil }
        guard let pass = record.pass, pass.servers[primary] != nil else {
            (deadlines, failing) = ([:], [])
            // A pass that began without the present primary says nothing about it.
            let isForAll = record.isPassRequested || record.pass != nil
            let isDue = ([primary] + ready).contains { Self.isDue($0, in: record, at: now) }
            let isNewPrimary = Self.isDue(primary, in: record, at: now)
            let members =
                isForAll ? replicas : ready.filter { isNewPrimary || Self.isDue($0, in: record, at: now, after: Self.alongSeconds) }
            guard isForAll || isDue, !members.isEmpty else { return record.pass == nil ? .idle : .abandon }
            return .begin([primary] + members, startedAt: now)
        }
        let members = pass.servers.keys.filter { $0 != primary }.sorted()
        guard !members.isEmpty else { return .abandon }
        let absent = members.filter { !replicas.contains($0) }
        deadlines = deadlines.filter { absent.contains($0.key) || failing.contains($0.key) }
        for server in absent { beginWaiting(for: server, in: record, at: now) }
        let late = members.filter { deadlines[$0].map { now >= $0 } == true }
        guard late.isEmpty else {
            for server in late { (deadlines[server], droppedAt[server]) = (nil, now) }
            return .drop(late)
        }
        guard absent.isEmpty else { return .idle }
        let new = ready.filter { pass.servers[$0] == nil && record[$0].comparedAt == nil }
        return new.isEmpty || now >= pass.startedAt + Self.youngSeconds
            ? .run(members) : .begin([primary] + members + new, startedAt: pass.startedAt)
    }
}
