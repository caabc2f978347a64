import MySQLClient

/// Builds the errors for a former primary whose errant transactions cannot be rolled back. Such an error makes the server *held*: it stays
/// out of the cluster until an operator acts. The status shows the text, so each text has the cause and what the operator can do. `place`
/// completes "they are saved …", and is nil if the transactions are not saved.
struct HoldReason {
    let server: String

    private var rejoin: String { "Run kingbus-ctl servers rejoin \(server)" }
    private var reclone: String { "Re-clone \(server) from another server. \(rejoin)" }

    /// `flashback` has refused the rollback.
    func refused(_ refusal: RewindRefusal, savedAt place: String) -> ServerTaskError {
        switch refusal.kind {
        case .transaction:
            hold(
                refusal.reason.withoutValues, place,
                "\(reclone). Next time, you can avoid the re-clone: after a crash, run kingbus-ctl servers trim before MySQL restarts")
        case .data: needsReclone(refusal.reason.withoutValues, savedAt: place)
        case .other: failed(refusal.reason.withoutValues, savedAt: place)
        case .privilege:
            // The server does not replicate. A GRANT in its own binlog would be one more errant transaction that cannot be rolled back.
            hold(
                "the Kingbus account is missing a privilege", place,
                "Run on the primary: \(refusal.reason). Run on \(server): SET GLOBAL super_read_only = OFF; SET SESSION sql_log_bin = OFF; "
                    + "\(refusal.reason); SET GLOBAL super_read_only = ON. \(rejoin)")
        }
    }

    func needsReclone(_ cause: String, savedAt place: String?) -> ServerTaskError { hold(cause, place, reclone) }

    /// An operator may be able to fix the cause.
    func failed(_ cause: String, savedAt place: String?) -> ServerTaskError {
        hold(cause, place, "\(reclone). If you can fix the cause instead, no re-clone is needed")
    }

    private func hold(_ cause: String, _ place: String?, _ advice: String) -> ServerTaskError {
        ServerTaskError(
            reason: "its errant transactions cannot be rolled back: \(cause). \(place.map { "They are saved \($0). " } ?? "")\(advice)",
            needsOperator: true)
    }
}
