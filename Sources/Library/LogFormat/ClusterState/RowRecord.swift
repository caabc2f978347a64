import Common

/// What the cluster knows about the rows of its servers: which of them may be missing rows, and how far the comparison has come.
///
/// The leader compares each replica with the primary in *passes*. A new leader continues the pass from this record. Its size is bounded, and does not
/// depend on the number of tables.
package struct RowRecord: Hashable, Sendable {
    /// The setting `compare-rows`.
    package struct Policy: Hashable, Sendable {
        package static let defaultPercent: UInt64 = 5
        package static let maxPatterns: Int = 100
        package static let maxPatternBytes: Int = 400

        /// The share of the time for which each connection may be busy, up to 100; 0 if no rows are compared.
        package var percent: UInt64 = Self.defaultPercent
        /// Patterns such as `scratch.*` for the tables that are left out.
        package var skip: [String] = []

        package init() {}

        package var isOn: Bool { percent > 0 }

        /// Whether one of the patterns matches a table.
        package func skips(_ table: TableName) -> Bool {
            Array(table.plain.utf8).withUnsafeBytes { name in skip.contains { WildcardPattern($0, .glob).matches(name) } }
        }
    }

    /// A table that is proved to differ from the primary's.
    package struct Difference: Hashable, Sendable {
        package var table: TableName
        /// How the table differs, such as "3 missing rows". It has no keys or values, because the alert shows it.
        package var summary: String
        /// The number of rows that were found to differ; 0 if the table or a column is missing, or if the table has no key.
        package var rowCount: UInt64
        /// Replicas that have the same rows in place of the primary's have the same fingerprint.
        package var fingerprint: UInt64
        /// The first keys, sealed because they can be personal data; empty if there are none.
        package var sealedKeys: [UInt8]

        package init(table: TableName, summary: String, rowCount: UInt64 = 0, fingerprint: UInt64 = 0, sealedKeys: [UInt8] = []) {
            (self.table, self.summary, self.rowCount) = (table, summary, rowCount)
            (self.fingerprint, self.sealedKeys) = (fingerprint, sealedKeys)
        }

        /// Whether a later finding in the same table shows no more damage than this one.
        ///
        /// Replication can repair a differing row or change its key, so the keys and the fingerprint may change without new damage.
        /// The number of differing rows grows only if more rows are damaged.
        package func covers(_ later: Difference) -> Bool {
            later.rowCount > 0 ? later.rowCount <= rowCount : later.summary == summary
        }
    }

    /// The first of any number of lines for people.
    package struct Remarks: Hashable, Sendable {
        private static let maxLineBytes = 400

        /// At most ``RowRecord/maxListed``.
        package internal(set) var lines: [String] = []
        /// Includes those that are not listed.
        package internal(set) var count: UInt64 = 0

        package init() {}

        package mutating func append(_ line: String) {
            count += 1
            if lines.count < RowRecord.maxListed { lines.append(String(decoding: line.utf8.prefix(Self.maxLineBytes), as: UTF8.self)) }
        }

        /// Takes back the remark about a table, which may be one of those that are only counted.
        package mutating func remove(about table: TableName) {
            count -= min(count, 1)
            if let index = lines.firstIndex(where: { $0.hasPrefix("\(table.plain): ") }) { lines.remove(at: index) }
        }
    }

    /// What a pass has found at one server, apart from the listed differences.
    package struct Tally: Hashable, Sendable {
        /// The number of tables that differ, and are not listed.
        package var unlisted: UInt64 = 0
        /// The tables that could not be compared in full: "shop.log: it is large and has no usable key".
        package var unproven: Remarks = Remarks()
        /// The unproven tables whose reads timed out, at most ``RowRecord/maxListed``. They are compared again before the next pass.
        package var retries: [TableName] = []
        /// Objects without rows that the server lacks: "trigger shop.audit".
        package var missingObjects: Remarks = Remarks()

        package init() {}
    }

    /// What is known about one server.
    package struct Result: Hashable, Sendable {
        /// When the last pass with this server ended, in seconds since 1970; nil if there was none.
        package var comparedAt: UInt64?
        /// The findings of that pass.
        package var tally: Tally = Tally()
        /// At most ``RowRecord/maxListed``. They stay if the server is promoted.
        package var differences: [Difference] = []
        /// Whether more tables differ than ``differences`` has room for. Only a whole pass can show that they are repaired.
        package var hasUnlisted: Bool = false
        /// The differences that an operator has accepted, without keys. A table leaves the list when a pass finds it equal, or finds more
        /// damage in it.
        package var accepted: [Difference] = []
        /// Whether the server was seen with a replication filter, so that it may have GTIDs without their rows.
        package var hadFilter: Bool = false

        package init() {}

        /// Whether a table is proved to differ.
        package var differs: Bool { !differences.isEmpty || hasUnlisted }
        /// Whether the server is known or likely to lack rows.
        package var isMarked: Bool { differs || hadFilter }
        /// Whether the last pass has found no unlisted table, but could not prove all tables equal. Another pass would not list more.
        package var mayHideUnlisted: Bool { hasUnlisted && tally.unlisted == 0 && tally.unproven.count > 0 }

        /// Whether an operator has accepted a difference in a table.
        package func accepts(_ table: TableName) -> Bool { accepted.contains { $0.table == table } }
    }

    /// A comparison of all tables that has not ended yet.
    package struct Pass: Hashable, Sendable {
        /// Counts the passes. What a leader has found counts only for the pass in which it has found it.
        package var number: UInt64
        /// Seconds since 1970.
        package var startedAt: UInt64
        /// By `server_uuid`: the servers that have been in the pass since its start, with their findings before the cursor. The primary is one of them.
        package var servers: [String: Tally] = [:]
        /// Where the pass continues, sealed because it has a key; empty at the start.
        package var sealedCursor: [UInt8] = []
        /// An estimate of the work before the cursor.
        package var percent: UInt64 = 0

        package init(number: UInt64, startedAt: UInt64) { (self.number, self.startedAt) = (number, startedAt) }
    }

    /// The most entries in each list of a server.
    package static let maxListed: Int = 20
    /// The most tables of a server whose differences can be accepted.
    package static let maxAccepted: Int = 100

    package var policy: Policy = Policy()
    /// By `server_uuid`. A marked server's result stays after the server is removed, so that registering it again does not clear the mark.
    package internal(set) var results: [String: Result] = [:]
    package var pass: Pass?
    /// The number of the last pass that has begun.
    package var lastPassNumber: UInt64 = 0
    /// Whether a pass is to begin as soon as possible.
    package var isPassRequested: Bool = false

    package init() {}

    /// The result of the server with a `server_uuid`. An empty one is not stored.
    package subscript(serverUUID: String) -> Result {
        get { results[serverUUID] ?? Result() }
        set { results[serverUUID] = newValue == Result() ? nil : newValue }
    }

    /// Gives up the present pass, so that a new one begins.
    package mutating func requestPass() { (pass, isPassRequested) = (nil, true) }

    /// Forgets all about a server whose data was replaced. It leaves the pass, and gets a later one.
    package mutating func forget(_ serverUUID: String) {
        results[serverUUID] = nil
        pass?.servers[serverUUID] = nil
    }

    /// Forgets the servers that are not registered, except for as many marked ones as can be registered.
    mutating func forgetAll(except registered: [RegisteredServer]) {
        let kept = Set(registered.map(\.serverUUID))
        for uuid in pass?.servers.keys.filter({ !kept.contains($0) }) ?? [] { pass?.servers[uuid] = nil }
        let removed = results.filter { !kept.contains($0.key) }
        let marked = removed.filter(\.value.isMarked).sorted {
            ($0.value.comparedAt ?? .max, $0.key) > ($1.value.comparedAt ?? .max, $1.key)
        }
        for uuid in Set(removed.keys).subtracting(marked.prefix(FailoverSettings.maxServers).map(\.key)) { results[uuid] = nil }
        if registered.isEmpty { pass = nil }
    }

    /// All values that are sealed with the cluster's secret.
    package var sealedValues: [[UInt8]] {
        (results.values.flatMap { $0.differences.map(\.sealedKeys) } + [pass?.sealedCursor ?? []]).filter { !$0.isEmpty }
    }

    /// - Parameter renewed: the new bytes of ``sealedValues``, by the present ones.
    mutating func replaceSealed(_ renewed: [[UInt8]: [UInt8]]) {
        if let cursor = pass.flatMap({ renewed[$0.sealedCursor] }) { pass?.sealedCursor = cursor }
        for (uuid, result) in results {
            for (index, difference) in result.differences.enumerated() {
                if let keys = renewed[difference.sealedKeys] { self[uuid].differences[index].sealedKeys = keys }
            }
        }
    }
}
