import Foundation
import MySQLWire

@testable import ClusterAPI
@testable import MySQLClient

/// A request of a job to a server or a node, and the real answer.
struct Exchange: Codable {
    var request: Request
    var answer: Answer
}

struct Request: Codable, Hashable, CustomStringConvertible {
    enum Kind: String, Codable {
        /// It only reads. How often a job asks depends on the time.
        case question
        /// It sets a variable that ends with the session.
        case setting
        case change
    }

    var kind = Kind.change
    /// The URL of the server, or of the route.
    var url: String
    var text: String

    var description: String { "\(url): \(text.prefix(2000))" }

    init(login url: MySQLURL) { (kind, self.url, text) = (.question, url.withoutPassword, "login") }

    init(_ dump: ClientCommand, at url: MySQLURL) {
        (kind, self.url, text) = (.question, url.withoutPassword, "dump \(Data(dump.encoded()).base64EncodedString())")
    }

    init(statement: [UInt8], at url: MySQLURL) {
        self.url = url.withoutPassword
        text = String(recording: statement)
        // restore tries its privileges on a table with a random name.
        if text.contains("_restored`.`kingbus_") { text.replace(/`kingbus_[0-9]+`/, with: "`kingbus_0`") }
        let isSetting = text.hasPrefix("SET ") && !text.hasPrefix("SET PERSIST") && !text.hasPrefix("SET GLOBAL")
        let isQuestion = ["SELECT ", "(SELECT ", "SHOW ", "XA RECOVER", "CHECKSUM "].contains(where: text.hasPrefix)
        // A function adds a node to a replica's list of sources.
        kind = isSetting ? .setting : isQuestion && !text.contains("asynchronous_connection_failover_") ? .question : .change
    }

    init(_ method: String, _ url: String, body: [UInt8]?) {
        self.url = url
        text = "\(method) \(String(recording: body ?? []))"
        kind = method == "GET" || text.contains(#""dry_run":true"#) ? .question : .change
    }
}

enum Answer: Codable {
    case greeting(version: String, connectionID: UInt32)
    case ok(affectedRows: UInt64, status: UInt16, warnings: UInt16, info: String)
    case rows(columns: [String], rows: [[String?]])
    case refused(code: UInt16, state: String, message: String)
    case packets(Data)
    case http(status: Int, hasLeader: Bool, body: String)
    /// The connection has failed. The code is that of a refused login.
    case lost(code: UInt16?, reason: String)

    init(_ answer: MySQLConnection.Answer) {
        self =
            switch answer {
            case .ok(let ok):
                .ok(affectedRows: ok.affectedRows, status: ok.status.rawValue, warnings: ok.warnings, info: String(recording: ok.info))
            case .rows(let result):
                .rows(columns: result.columns.map(\.name), rows: result.rows.map { $0.map { $0.map(String.init(recording:)) } })
            case .refused(let error): .refused(code: error.code.rawValue, state: error.sqlState, message: error.message)
            }
    }

    init(_ error: ClientError) {
        if case .refused(let code) = error.code {
            self = .lost(code: code.rawValue, reason: error.reason)
        } else {
            self = .lost(code: nil, reason: error.reason)
        }
    }

    init(_ response: NodeResponse) {
        self = .http(status: response.status, hasLeader: response.hasLeader, body: String(recording: response.body))
    }

    /// The answer to a statement; nil if none has come.
    var ofServer: MySQLConnection.Answer? {
        switch self {
        case .ok(let count, let status, let warnings, let info):
            .ok(OKPacket(affectedRows: count, status: StatusFlags(rawValue: status), warnings: warnings, info: info.recordedBytes))
        case .rows(let columns, let rows):
            .rows(ResultSet(columns: columns.map { .text($0) }, rows: rows.map { $0.map { $0?.recordedBytes } }))
        case .refused(let code, let state, let message):
            .refused(ErrorPacket(code: ErrorCode(rawValue: code), sqlState: state, message: message))
        case .greeting, .packets, .http, .lost: nil
        }
    }

    /// The error of a connection that has not got the answer that it waits for.
    func error(at url: MySQLURL) -> ClientError {
        guard case .lost(let code, let reason) = self else { return ClientError(.malformed, at: url.host, "the recording has \(self)") }
        return ClientError(code.map { .refused(ErrorCode(rawValue: $0)) } ?? .closed, at: url.host, reason)
    }
}

/// Bytes that are not UTF-8 are recorded in base64.
extension String {
    private static let base64Prefix = "\u{0}base64:"

    fileprivate init(recording bytes: [UInt8]) {
        self = String(validating: bytes, as: UTF8.self) ?? Self.base64Prefix + Data(bytes).base64EncodedString()
    }

    var recordedBytes: [UInt8] {
        hasPrefix(Self.base64Prefix) ? Array(Data(base64Encoded: String(dropFirst(Self.base64Prefix.count))) ?? Data()) : Array(utf8)
    }
}
