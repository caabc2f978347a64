import BinlogInput
import Common
import MySQLClient
import MySQLWire

/// A server that is named as an input without a file. It is read from the file that the selection needs, because all of its files may not fit
/// into the folder for temporary files.
struct ServerInput {
    /// The most bytes of earlier files that are added in search of an XA PREPARE or a CREATE TABLE.
    private static let maxEarlierBytes: UInt64 = 4 << 30

    let credentials: Credentials
    /// The transactions that a dump leaves out before its first one.
    private(set) var skipped = GTIDSet()
    private var files: [(name: String, byteCount: UInt64)] = []
    /// The places of the file that the selection needs, and of the first file that is read.
    private var (needed, first) = (0, 0)

    /// - Returns: nil unless the input is the URL of a server without a file.
    init?(_ input: String, for engine: UndoEngine) throws(ToolError) {
        guard MySQLURL.isURL(input), let url = try? MySQLURL(parsing: input), url.path.isEmpty else { return nil }
        credentials = try Self.login(at: url, of: input, for: engine)
        let filter = engine.transactions
        guard filter.since != nil || engine.namesTransactions else { return }
        // Without the privilege for the list, all files are read. Other errors are reported by the reading.
        files = (try? server.files()) ?? []
        let names = files.map(\.name)
        needed = engine.positions.map { names.firstIndex(where: $0.hasFile) ?? 0 } ?? server.firstFile(of: names, selectedBy: filter)
        first = needed
    }

    /// The login for an input that is a server's URL. The user is not asked again for the password of the target.
    ///
    /// - Throws: if no password can be read.
    static func login(at url: MySQLURL, of input: String, for engine: UndoEngine) throws(ToolError) -> Credentials {
        if let known = engine.targetLogin, reads(input, from: known.url) { return known }
        do throws(ClientError) { return try Credentials(for: url, passwordFile: engine.passwordFile(for: [input])) } catch {
            throw ToolError(error)
        }
    }

    /// Logs in at the first node that answers.
    init(_ log: ClusterLog) throws(ToolError) {
        guard let first = log.nodes.first else {
            throw ToolError(.failure, file: "--cluster", "the MySQL address of the Kingbus nodes is unknown")
        }
        let login: Credentials
        do throws(ClientError) { login = try Credentials(for: first, passwordFile: log.passwordFile) } catch { throw ToolError(error) }
        let logins = log.nodes.map { url in
            var other = login
            other.url = url
            return other
        }
        var refusal: ToolError?
        let working = logins.first { login in
            do throws(ToolError) { _ = try BinlogServer(login, tool: "flashback").files() } catch {
                if error.code == .notPermitted { refusal = error }
                return false
            }
            return true
        }
        if working == nil, var refusal {
            refusal.hint = [refusal.hint, log.passwordHint].compactMap(\.self).joined(separator: "; ")
            throw refusal
        }
        (credentials, skipped) = (working ?? login, log.skipped)
    }

    var server: BinlogServer { BinlogServer(credentials, tool: "flashback") }

    /// The name of the first file that is read; empty for the oldest one.
    var firstFile: String { first > 0 ? files[first].name : "" }

    /// The input, with the first file that is read.
    var argument: String {
        var url = credentials.url
        url.path = firstFile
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
        return "the binlog files before \(files[first].name) are not read, but may contain a required XA PREPARE or CREATE TABLE: to "
            + "read them, add the first file to the URL, such as /\(files[0].name)"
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
