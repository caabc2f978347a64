import Common
import MySQLClient
import MySQLWire

/// Lets Kingbus write to a fenced former primary, to roll back its errant transactions, while no other client can write there.
///
/// The rollback needs `super_read_only = OFF`. MySQL then restarts its event scheduler, and `read_only` and `offline_mode` do not stop
/// administrators. So the scheduler is disabled, all sessions are killed, and new sessions start with `transaction_read_only`. Some
/// connection pools disable that variable, so commits also wait for a semi-sync ACK, and the ``Fence`` kills them. The rollback's own
/// commits are not written to the binlog, and so do not wait.
///
/// If the leader fails meanwhile, the next leader must restore `event_scheduler` and `transaction_read_only`. No table can be written
/// before `super_read_only` is off, so their former values are saved in an SQL comment at the beginning of `init_connect`. One statement
/// sets the comment and changes the variables, and a restart of the server resets all three, so they always agree. MySQL runs
/// `init_connect` only for ordinary clients, which cannot connect meanwhile.
package struct ExclusiveWrites {
    /// The former values, as they are saved in `init_connect`.
    package struct SavedValues: Hashable {
        /// ON, OFF or DISABLED.
        var eventScheduler: String
        var isTransactionReadOnly: Bool

        var text: String {
            "/* Kingbus restores event_scheduler=\(eventScheduler), transaction_read_only=\(isTransactionReadOnly ? "ON" : "OFF") */"
        }

        /// The values that are saved at the beginning of `init_connect`; nil if there are none.
        package static func find(in initConnect: String) -> SavedValues? {
            let all = ["ON", "OFF", "DISABLED"].flatMap { state in
                [false, true].map { SavedValues(eventScheduler: state, isTransactionReadOnly: $0) }
            }
            return all.first { initConnect.hasPrefix($0.text) }
        }
    }

    /// How long other sessions may need to exit, in checks of 50 ms. A large rollback takes longer, and the task is repeated then.
    private static let maxChecks = 200

    let session: ServerSession

    /// Makes the server writable for this session, without binary logging. Other sessions can write only if they explicitly become
    /// read-write. With `logsCommits`, Kingbus itself must write to the binlog, as for XA statements, so commits must not wait for an ACK.
    func begin(logsCommits: Bool = false) throws(ServerTaskError) {
        try session.run("STOP REPLICA")
        let (saved, current) = try values()
        var settings = saved == nil ? ["init_connect = CONCAT('\(current.text)', @@GLOBAL.init_connect)"] : []
        settings.append("transaction_read_only = ON")
        if current.eventScheduler == "ON" { settings.append("event_scheduler = OFF") }
        try set(settings)
        // A scheduled event that has just started still runs as the user `event_scheduler`, whose sessions are not killed below.
        try waitForSessions(where: "User", is: "event_scheduler")
        // This also kills running events, and an earlier leader's `flashback`.
        try session.killOtherSessions()
        try waitForSessions(where: "Command", is: "Killed")
        try session.run("SET SESSION sql_log_bin = OFF, transaction_read_only = OFF")
        try session.run("SET GLOBAL read_only = ON")
        if !logsCommits, try session.waitsForACK() != nil {
            let name = try session.semiSyncNames()
            try session.run("SET \(ServerSession.semiSyncAssignments(name)), GLOBAL \(name(Requirement.semiSyncSwitch)) = ON")
        }
        try session.run("SET GLOBAL super_read_only = OFF")
    }

    /// Makes the server read-only, and restores what ``begin(logsCommits:)`` has changed, even if another node called it. `keepsEventsOff`
    /// leaves the scheduler off until the next call, because an operator must disable `super_read_only` to grant a privilege.
    func end(keepsEventsOff: Bool = false) throws(ServerTaskError) {
        if try session.waitsForACK() == true {
            // The fence proves which commits were never confirmed to a client. That proof is dropped on purpose, so the server is held if a
            // client has written. Otherwise another rollback would follow, during which the client could write again, without end.
            var fence = try Fence(in: session)
            var unconfirmed = GTIDSet()
            try fence.runSteps(unconfirmed: &unconfirmed)
        } else {
            try session.run("SET GLOBAL super_read_only = ON")
        }
        guard let saved = try values().saved else { return }
        var settings = ["transaction_read_only = \(saved.isTransactionReadOnly ? "ON" : "OFF")"]
        if !keepsEventsOff {
            if saved.eventScheduler == "ON" { settings.append("event_scheduler = ON") }
            settings.append("init_connect = SUBSTRING(@@GLOBAL.init_connect, \(saved.text.count + 1))")
        }
        try set(settings)
    }

    private func values() throws(ServerTaskError) -> (saved: SavedValues?, current: SavedValues) {
        let row = try session.run("SELECT @@GLOBAL.init_connect, @@GLOBAL.event_scheduler, @@GLOBAL.transaction_read_only")
        let current = SavedValues(
            eventScheduler: row.text(row: 0, column: 1) ?? "", isTransactionReadOnly: row.text(row: 0, column: 2) == "1")
        return (SavedValues.find(in: row.text(row: 0, column: 0) ?? ""), current)
    }

    private func set(_ settings: [String]) throws(ServerTaskError) {
        try session.run("SET " + settings.map { "GLOBAL \($0)" }.joined(separator: ", "))
    }

    private func waitForSessions(where column: String, is value: String) throws(ServerTaskError) {
        for _ in 0..<Self.maxChecks {
            let sessions = try session.run("SHOW PROCESSLIST")
            guard sessions.rows.indices.contains(where: { sessions.text(row: $0, column: column) == value }) else { return }
            try session.run("DO SLEEP(0.05)")
        }
        throw ServerTaskError(reason: "some of its sessions have not exited yet; one may still be rolling back a large transaction")
    }
}
