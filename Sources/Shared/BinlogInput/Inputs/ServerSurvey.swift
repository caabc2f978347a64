import Common
import MySQLClient
import MySQLWire

/// A first reading of a server's binlog, for the statements that alter tables. They may come long after the selected rows.
package final class ServerSurvey {
    let server: BinlogServer
    /// Empty for the oldest file.
    let firstFile: String
    /// The path of the last file, and the byte at which it ended. What the server has written since was not searched.
    package internal(set) var end: (path: String, offset: UInt64)?
    /// Why the binlog was not read to its end.
    package internal(set) var failure: ToolError?

    /// Asks the server in which file the selection begins, unless its URL names a file.
    package init(of credentials: Credentials, tool: String, selecting filter: TransactionFilter) {
        server = BinlogServer(credentials, tool: tool)
        let hasBeginning = filter.since != nil || filter.included != nil || filter.includedMariaDB != nil
        guard credentials.url.path.isEmpty, hasBeginning, let names = try? server.files().map(\.name) else {
            firstFile = credentials.url.path
            return
        }
        let place = server.firstFile(of: names, selectedBy: filter)
        firstFile = place > 0 ? names[place] : ""
    }
}
