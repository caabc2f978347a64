import Common
import NodeRows

/// How far the leader has come in a pass of the row comparison. The log's record of that is some minutes old.
struct ReportedPass: Codable, Hashable, Sendable {
    var percent: UInt64
    var table: String?
    var rows: UInt64
}

extension ReportedPass {
    init(_ progress: RowComparison.Progress) { self.init(percent: progress.percent, table: progress.table?.plain, rows: progress.rows) }
}
