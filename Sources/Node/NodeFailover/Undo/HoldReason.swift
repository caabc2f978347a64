import MySQLClient

/// The reasons for which the undoing leaves a former primary to a person. Each says what to do.
///
/// In all functions, `place` completes "they are saved …", and is nil if the transactions are not saved.
struct HoldReason {
    /// The name of the server.
    let server: String

    private var rejoin: String { "Run kingbus-ctl servers rejoin \(server)" }
    private var copy: String { "Re-clone \(server) from another server. \(rejoin)" }

    func refused(_ refusal: RewindRefusal, savedAt place: String) -> ServerTaskError {
        switch refusal.kind {
        case .transaction:
            hold(
                refusal.reason.withoutValues, place,
                "\(copy). Next time, you can avoid the re-clone: after a crash, run kingbus-ctl servers trim before MySQL restarts")
        case .data: needsCopy(refusal.reason.withoutValues, savedAt: place)
        case .other: failed(refusal.reason.withoutValues, savedAt: place)
        case .privilege:
            // The server does not replicate. A GRANT in its own binlog would be one more transaction that cannot be undone.
            hold(
                "the Kingbus account is missing a privilege", place,
                "Run on the primary: \(refusal.reason). Run on \(server): SET GLOBAL super_read_only = OFF; SET SESSION sql_log_bin = OFF; "
                    + "\(refusal.reason); SET GLOBAL super_read_only = ON. \(rejoin)")
        }
    }

    /// Only a copy of the data helps.
    func needsCopy(_ cause: String, savedAt place: String?) -> ServerTaskError { hold(cause, place, copy) }

    /// A person may be able to remove the cause.
    func failed(_ cause: String, savedAt place: String?) -> ServerTaskError {
        hold(cause, place, "\(copy). If you can fix the cause instead, no re-clone is needed")
    }

    private func hold(_ cause: String, _ place: String?, _ advice: String) -> ServerTaskError {
        ServerTaskError(
            reason: "its errant transactions cannot be rolled back: \(cause). \(place.map { "They are saved \($0). " } ?? "")\(advice)",
            needsPerson: true)
    }
}
