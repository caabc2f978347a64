import Common
import MySQLClient
import MySQLWire

/// Lets Kingbus write to a former primary, and nobody else.
///
/// The undoing needs `super_read_only = OFF`. MySQL then starts its event scheduler again, and `read_only` and `offline_mode` do not stop
/// administrators. So the scheduler is switched off, all sessions are ended, and new sessions begin with `transaction_read_only`. Some connection
/// pools switch that off, so commits also wait for an ACK, and the ``Fence`` ends them. Those of the undoing are in no binlog, and do not wait.
///
/// The former values of the first two variables are noted in a comment at the beginning of `init_connect`. A table could not be written before
/// `super_read_only` is off. The comment is set by the statement that changes the variables, and a restart of the server resets all three. So the
/// next leader can always restore them. MySQL runs `init_connect` only for ordinary clients, which cannot connect meanwhile.
package struct ExclusiveWrites {
    /// The former values, as they are noted on the server.
    package struct Note: Hashable {
        /// ON, OFF or DISABLED.
        var eventScheduler: String
        var isTransactionReadOnly: Bool

        var text: String {
            "/* Kingbus restores event_scheduler=\(eventScheduler), transaction_read_only=\(isTransactionReadOnly ? "ON" : "OFF") */"
        }

        /// The note at the beginning of a value of `init_connect`; nil if there is none.
        package static func find(in initConnect: String) -> Note? {
            let all = ["ON", "OFF", "DISABLED"].flatMap { state in
                [false, true].map { Note(eventScheduler: state, isTransactionReadOnly: $0) }
            }
            return all.first { initConnect.hasPrefix($0.text) }
        }
    }

    /// How long other sessions may need to end, in checks of 50 ms. A large rollback takes longer, and the task is repeated then.
    private static let maxChecks = 200

    let session: ServerSession

    /// Makes the server writable for this session, without its binary log. Other sessions can write only if they ask for it explicitly.
    ///
    /// - Parameter logsCommits: whether Kingbus itself has to write to the binary log, so that commits cannot wait.
    func begin(logsCommits: Bool = false) throws(ServerTaskError) {
        try session.run("STOP REPLICA")
        let (noted, present) = try values()
        var settings = noted == nil ? ["init_connect = CONCAT('\(present.text)', @@GLOBAL.init_connect)"] : []
        settings.append("transaction_read_only = ON")
        if present.eventScheduler == "ON" { settings.append("event_scheduler = OFF") }
        try set(settings)
        // The thread of an event has the scheduler's name at first, and `endOthers` spares that name.
        try waitForSessions(where: "User", is: "event_scheduler")
        // This also ends events that run, and an earlier leader's `flashback`.
        try session.endOthers()
        try waitForSessions(where: "Command", is: "Killed")
        try session.run("SET SESSION sql_log_bin = OFF, transaction_read_only = OFF")
        try session.run("SET GLOBAL read_only = ON")
        if !logsCommits, try session.waitsForACK() != nil {
            let name = try session.semiSyncNames()
            try session.run("SET \(ServerSession.waiting(name)), GLOBAL \(name(Requirement.semiSyncSwitch)) = ON")
        }
        try session.run("SET GLOBAL super_read_only = OFF")
    }

    /// Makes the server read-only, and restores what ``begin(logsCommits:)`` has changed, also on another node.
    ///
    /// - Parameter keepsEventsOff: whether the scheduler stays off until the next call, because a person must switch `super_read_only` off before.
    func end(keepsEventsOff: Bool = false) throws(ServerTaskError) {
        if try session.waitsForACK() == true {
            // This proof is not used, so the server is held if a client has written. Otherwise each undoing could let it write again.
            var (fence, unreported) = (try Fence(in: session), GTIDSet())
            try fence.close(unreported: &unreported)
        } else {
            try session.run("SET GLOBAL super_read_only = ON")
        }
        guard let noted = try values().noted else { return }
        var settings = ["transaction_read_only = \(noted.isTransactionReadOnly ? "ON" : "OFF")"]
        if !keepsEventsOff {
            if noted.eventScheduler == "ON" { settings.append("event_scheduler = ON") }
            settings.append("init_connect = SUBSTRING(@@GLOBAL.init_connect, \(noted.text.count + 1))")
        }
        try set(settings)
    }

    private func values() throws(ServerTaskError) -> (noted: Note?, present: Note) {
        let row = try session.run("SELECT @@GLOBAL.init_connect, @@GLOBAL.event_scheduler, @@GLOBAL.transaction_read_only")
        let present = Note(eventScheduler: row.text(row: 0, column: 1) ?? "", isTransactionReadOnly: row.text(row: 0, column: 2) == "1")
        return (Note.find(in: row.text(row: 0, column: 0) ?? ""), present)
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
