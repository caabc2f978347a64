/// `GET /v1/rows`: what the comparison of rows has found. It has keys, which can be personal data.
package struct RowsAnswer: APIObject {
    package struct Verdict: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        package static let equal: Verdict = Verdict(rawValue: "equal")
        package static let differs: Verdict = Verdict(rawValue: "differs")
        package static let incomplete: Verdict = Verdict(rawValue: "incomplete")
        package static let allCases: [Verdict] = [equal, differs, incomplete]
    }

    @Field("equal if all tables of all replicas are proved equal, differs if a server differs, and otherwise incomplete.")
    package var result: Verdict = .incomplete
    @Field("False if compare-rows is off, a member runs an older release, or no replica is registered.")
    package var enabled: Bool = true
    @Field("Why nothing is compared now. Otherwise null.")
    package var paused: String?
    @Field("Whether a pass is requested, and has not begun yet.")
    package var requested: Bool = false
    @Field("The number of the last pass that has begun; 0 if none has.")
    package var lastPass: UInt64 = 0
    @Field("The running pass. Null if there is none.")
    package var pass: RowPassStatus?
    @Field("The registered MySQL servers, ordered by name.")
    package var servers: [RowFindings] = []

    package init() {}

    /// An older result shows that the weekly passes do not end.
    private static let maxAgeSeconds: UInt64 = 30 * 86_400

    /// Sets ``result`` from the servers.
    ///
    /// - Parameter since: an older result proves nothing, in seconds since 1970.
    package mutating func judge(since: UInt64 = 0) {
        let states = servers.map(\.rows)
        // The primary counts, too: the replicas may have been compared with a former one, from which it may differ.
        let isProved = states.allSatisfy { rows in
            [.equal, .reference].contains(rows.state) && rows.reason == nil && rows.unprovenTables == 0 && rows.acceptedTables == 0
                && rows.comparedAt.map { $0 >= since } == true && rows.ageSeconds ?? 0 <= Self.maxAgeSeconds
        }
        result = states.contains { $0.state == .differs } ? .differs : enabled && isProved && states.count > 1 ? .equal : .incomplete
    }
}

/// A comparison of all tables that has not ended yet.
package struct RowPassStatus: APIObject {
    @Field("When the pass began.")
    package var started: String
    @Field("An estimate of the work that is done, in percent.")
    package var percent: UInt64
    @Field("The table that the leader is comparing. Null if unknown.")
    package var table: String?
    @Field("The rows that the pass has read on the primary. Null if unknown.")
    package var rows: UInt64?

    package init() {}

    package init(started: String, percent: UInt64) { (self.started, self.percent) = (started, percent) }
}

/// Whether a server has the primary's rows. It has no keys and no names of tables.
package struct ServerRows: APIObject {
    package struct State: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// A table is proved to differ.
        package static let differs: State = State(rawValue: "differs")
        /// It has or had a replication filter, and is not proved equal since.
        package static let filtered: State = State(rawValue: "filtered")
        /// It is the primary, with which the replicas are compared.
        package static let reference: State = State(rawValue: "reference")
        package static let notCompared: State = State(rawValue: "not_compared")
        /// Its first pass is running.
        package static let comparing: State = State(rawValue: "comparing")
        /// Some tables could not be compared in full.
        package static let unproven: State = State(rawValue: "unproven")
        /// An operator has accepted that some tables differ.
        package static let accepted: State = State(rawValue: "accepted")
        package static let equal: State = State(rawValue: "equal")
        /// The first one that applies is the server's state.
        package static let allCases: [State] = [differs, filtered, reference, notCompared, comparing, unproven, accepted, equal]
    }

    @Field("The first of the values that applies. The value reference means the primary; comparing means that the first pass is running.")
    package var state: State
    @Field("When the last pass with this server ended, in seconds since 1970. Null if there was none.")
    package var comparedAt: UInt64?
    @Field("The time since then. Null if there was no pass.")
    package var ageSeconds: UInt64?
    @Field("The progress of the running pass, in percent. Null if the server is not in one.")
    package var percent: UInt64?
    @Field("The number of tables that are known to differ.")
    package var differingTables: UInt64 = 0
    @Field("The number of tables that the last pass could not compare in full.")
    package var unprovenTables: UInt64 = 0
    @Field("The number of tables whose differences an operator has accepted.")
    package var acceptedTables: UInt64 = 0
    @Field("Whether the server has or had a replication filter, so that it may be missing rows.")
    package var hadFilter: Bool = false
    @Field("Why the server is not compared now. Otherwise null.")
    package var reason: String?

    package init() {}

    package init(state: State) { self.state = state }
}

/// All that the comparison has found at one server.
package struct RowFindings: APIObject {
    @Field("The server's name.")
    package var name: String
    @Field("The server's state, as in GET /v1/servers.")
    package var rows: ServerRows
    @Field("The first tables that differ.")
    package var differences: [TableDifference] = []
    @Field("The tables whose differences an operator has accepted.")
    package var accepted: [String] = []
    @Field("The first tables that could not be compared in full, each with the reason.")
    package var unproven: [String] = []
    @Field("The first triggers, routines, events, views and accounts that the primary has, and this server does not.")
    package var missingObjects: [String] = []
    @Field("The number of all such objects.")
    package var missingObjectCount: UInt64 = 0

    package init() {}

    package init(name: String, rows: ServerRows) { (self.name, self.rows) = (name, rows) }
}

/// A table that differs from the primary's.
package struct TableDifference: APIObject {
    @Field("The table, as database.table.")
    package var table: String
    @Field("How the table differs.")
    package var summary: String
    @Field("The number of rows that were found to differ; 0 if the table or a column is missing, or the table has no key.")
    package var rows: UInt64
    @Field("The keys of the first such rows, without other values.")
    package var keys: [String]

    package init() {}

    package init(table: String, summary: String, rows: UInt64, keys: [String]) {
        (self.table, self.summary) = (table, summary)
        (self.rows, self.keys) = (rows, keys)
    }
}

/// The answer to `POST /v1/rows/pass`.
package struct RequestedPass: APIObject {
    @Field("The number that the pass will have.")
    package var number: UInt64
    @Field("The time of the request by the leader's clock, in seconds since 1970.")
    package var requestedAt: UInt64

    package init() {}

    package init(number: UInt64, requestedAt: UInt64) { (self.number, self.requestedAt) = (number, requestedAt) }
}
