import BinlogInput
import Common
import MySQLClient
import MySQLWire

/// A server that is named as an input without a file. It is read from the file that the selection needs, because all of its files may not fit
/// into the folder for temporary files.
struct ServerInput {
    /// The most bytes of earlier files that are added in search of an XA PREPARE or a CREATE TABLE.
    private static let maxEarlierBytes: UInt64 = 4 << 30
    /// A replica logs the commit times of its source, whose clock may be ahead.
    private static let clockMarginSeconds: UInt64 = 60

    let credentials: Credentials
    private var files: [(name: String, byteCount: UInt64)] = []
    /// The places of the file that the selection needs, and of the first file that is read.
    private var (needed, first) = (0, 0)

    /// - Parameter known: the login of the target, which is used if that is the same server.
    /// - Returns: nil unless the input is the URL of a server without a file.
    init?(_ input: String, selecting filter: TransactionFilter, passwordFile: String?, known: Credentials?) throws(ToolError) {
        guard MySQLURL.isURL(input), let url = try? MySQLURL(parsing: input), url.path.isEmpty else { return nil }
        if let known, Self.reads(input, from: known.url) {
            credentials = known
        } else {
            do throws(ClientError) { credentials = try Credentials(for: url, passwordFile: passwordFile) } catch { throw ToolError(error) }
        }
        guard filter.since != nil || filter.included != nil || filter.includedMariaDB != nil else { return }
        let server = BinlogServer(credentials: credentials)
        // Without the privilege for the list, all files are read. Other errors are reported by the reading.
        files = (try? server.files()) ?? []
        needed = (try? server.lastFile(of: files.map(\.name)) { Self.hasNothingSelected(before: $0, filter) }) ?? 0
        first = needed
    }

    private static func hasNothingSelected(before head: BinlogServer.Head, _ filter: TransactionFilter) -> Bool {
        if let since = filter.since, let time = head.format?.timestamp, UInt64(time) + clockMarginSeconds < since / 1_000_000 {
            return true
        }
        if let wanted = filter.included, !wanted.isEmpty { return wanted.intersection(head.previous).isEmpty }
        guard let wanted = filter.includedMariaDB, !wanted.isEmpty else { return false }
        let earlier = head.state.map { "\($0.domain)-\($0.server)-1:\($0.sequence)" }.joined(separator: ",")
        return (try? MariaDBGTIDSet(parsing: earlier)).map { wanted.subtracting($0) == wanted } ?? false
    }

    /// The input, with the first file that is read.
    var argument: String {
        var url = credentials.url
        url.path = first > 0 ? files[first].name : ""
        return url.withoutPassword
    }

    /// Whether the input reads from the server, with the same user and options.
    static func reads(_ input: String, from server: MySQLURL) -> Bool {
        guard var url = try? MySQLURL(parsing: input) else { return false }
        url.path = server.path
        return url.withoutPassword == server.withoutPassword
    }

    /// The input that reads one file of the inputs again. For a file of a server, it adds the user and the options, which the path lacks.
    static func argument(forFile path: String, of inputs: [String]) -> String {
        guard !inputs.contains(path) else { return path }
        for case var url? in inputs.map({ try? MySQLURL(parsing: $0) }) {
            let server = "mysql://\(HostPort(host: url.host, port: url.port))/"
            guard path.hasPrefix(server) else { continue }
            url.path = String(path.dropFirst(server.count))
            return url.withoutPassword
        }
        return path
    }

    /// How to read the earlier files; nil if there are none.
    var advice: String? {
        guard first > 0 else { return nil }
        return "the files before \(files[first].name) are not read, and may have an XA PREPARE or a CREATE TABLE that is needed: to read "
            + "them, add the first one to the URL, such as /\(files[0].name)"
    }

    /// Begins with an earlier file. Each step is longer than the one before, because all is read again.
    ///
    /// - Returns: false if there is none, or if too much would be read.
    mutating func addEarlierFiles() -> Bool {
        var next = max(0, first - 1 - 3 * (needed - first))
        while next < first, files[next..<needed].reduce(0, { $0 + $1.byteCount }) > Self.maxEarlierBytes { next += 1 }
        defer { first = next }
        return next < first
    }
}
