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

        func apply(to record: inout RowRecord) {
            switch self {
            case .begin(let servers, let startedAt): record.beginPass(with: servers, at: startedAt)
            case .drop(let servers): for server in servers { record.pass?.servers[server] = nil }
            case .abandon: record.pass = nil
            case .idle, .run: break
            }
        }
    }

    /// From the end of one pass to the start of the next.
    static let intervalSeconds: UInt64 = 7 * 86_400
    /// One scan of the primary serves all replicas, so a pass takes along those that were last compared this long ago.
    private static let alongSeconds: UInt64 = 86_400
    /// Servers are registered one after another. A pass that is younger than this begins again for a new one.
    private static let youngSeconds: UInt64 = 600
    /// A pass waits for a server as long as the pass has run, because that is what repeating it costs; but within these limits.
    private static let waitSeconds: ClosedRange<UInt64> = 15...43_200
    /// After a server has left a pass, no pass begins for it for as long as that pass had run, and at least this long, unless it is requested.
    private static let retrySeconds: UInt64 = 60

    /// The time at which each server that the pass waits for leaves it.
    private var deadlines: [String: UInt64] = [:]
    /// Of these, the servers whose connection has failed. They look comparable, so only progress shows that they are back.
    private var failing: Set<String> = []
    /// Until when no pass begins for a server that has left one.
    private var retryAt: [String: UInt64] = [:]

    /// Whether a server was never compared, or too long ago.
    static func isDue(_ server: String, in record: RowRecord, at now: UInt64, after seconds: UInt64 = intervalSeconds) -> Bool {
        record[server].comparedAt.map { now - min(now, $0) >= seconds } ?? true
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
        retryAt = retryAt.filter { now < $0.value }
        let ready = replicas.filter { retryAt[$0] == nil }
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
        let (late, age) = (members.filter { deadlines[$0].map { now >= $0 } == true }, now - min(now, pass.startedAt))
        // Days of work are not given up for a replica's nightly backup, unless another replica waits for a pass.
        let isAwaited =
            record.isPassRequested || ready.contains { !late.contains($0) && (members.contains($0) || Self.isDue($0, in: record, at: now)) }
        if !late.isEmpty, isAwaited || age < Self.youngSeconds {
            let retry = now + min(max(age, Self.retrySeconds), Self.waitSeconds.upperBound)
            for server in late { (deadlines[server], retryAt[server]) = (nil, retry) }
            return .drop(late)
        }
        guard absent.isEmpty else { return .idle }
        let new = ready.filter { pass.servers[$0] == nil && record[$0].comparedAt == nil }
        return new.isEmpty || age >= Self.youngSeconds
            ? .run(members) : .begin([primary] + members + new, startedAt: pass.startedAt)
    }
}
