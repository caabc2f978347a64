import Common
import NodeRows

/// How far the leader has come in a pass of the row comparison. The log's record of that is some minutes old.
struct ReportedPass: Codable, Hashable, Sendable {
    var percent: UInt64
    var table: String?
    var rows: UInt64
    /// Why the pass does not go on. It may quote a server's error, so only the admin token gets it.
    var problem: String?
}

extension ReportedPass {
    init(_ progress: RowComparison.Progress) {
        self.init(percent: progress.percent, table: progress.table?.plain, rows: progress.rows, problem: progress.problem)
    }
}
