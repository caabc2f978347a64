import Common
import MySQLWire

/// What the answer to SHOW PROCESSLIST shows about commits.
extension ResultSet {
    /// ``ObservedServer/slowCommits``, from the answer to SHOW PROCESSLIST.
    ///
    /// A commit that waits for a full or hanging disk has the same state as one that only waits for its turn. One that waits for a lock, or for an
    /// ACK, has another state.
    package var slowCommits: Set<UInt64> {
        guard !isAwaitingACK else { return [] }
        var ids: Set<UInt64> = []
        for row in rows.indices {
            let state = text(row: row, column: "State") ?? ""
            // The time of an applier is its lag.
            guard text(row: row, column: "User") != "system user" else { continue }
            guard state == "waiting for handler commit", text(row: row, column: "Time") != "0",
                let id = text(row: row, column: "Id").flatMap({ UInt64($0) })
            else { continue }
            ids.insert(id)
        }
        return ids
    }

    /// ``ObservedServer/isAwaitingACK``, from the answer to SHOW PROCESSLIST.
    package var isAwaitingACK: Bool { rows.indices.contains(where: awaitsACK) }

    /// Whether a commit waits for an ACK, with a statement that has lasted a second.
    var hasOverdueACK: Bool { rows.indices.contains { awaitsACK(row: $0) && text(row: $0, column: "Time") != "0" } }

    private func awaitsACK(row: Int) -> Bool { text(row: row, column: "State")?.hasPrefix("Waiting for semi-sync ACK") == true }

    /// Whether the session with this id waits for a metadata lock, such as the global read lock or the commit lock.
    package func isWaitingForLock(session id: UInt32) -> Bool {
        guard let row = rows.indices.first(where: { text(row: $0, column: "Id") == "\(id)" }), let state = text(row: row, column: "State")
        else { return false }
        return state.hasPrefix("Waiting for ") && state.hasSuffix(" lock")
    }

    /// ``ObservedServer/waitingAccountChange``, from the answer to SHOW PROCESSLIST. The rest of the statement may have a password.
    package var waitingAccountChange: String? {
        guard isAwaitingACK else { return nil }
        let statements = [
            "CREATE USER", "ALTER USER", "DROP USER", "RENAME USER", "CREATE ROLE", "DROP ROLE", "GRANT", "REVOKE", "SET PASSWORD",
            "SET DEFAULT ROLE",
        ]
        for row in rows.indices {
            let state = text(row: row, column: "State") ?? ""
            guard state.hasPrefix("Waiting for semi-sync ACK") || state == "waiting for handler commit" else { continue }
            let info = Array((text(row: row, column: "Info") ?? "").utf8)
            let words = StatementWords(info.span.bytes).words.joined(separator: " ")
            if let statement = statements.first(where: { words.hasPrefix($0) }) { return statement }
        }
        return nil
    }
}

extension ResultSet {
    /// The values of the first column, without NULLs.
    package var firstColumn: [String] { rows.indices.compactMap { text(row: $0, column: 0) } }
}
