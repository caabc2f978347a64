import Common
import MySQLWire
import Synchronization
import Testing

@testable import MySQLClient

@Suite struct SessionTests {
    private typealias Exchange = (statement: [UInt8], answer: MySQLConnection.Answer)
    private typealias Answering = ([UInt8]) -> MySQLConnection.Answer?

    /// The connection is lost if its function has no answer.
    private final class StandIn: ServerStandIn {
        let serverVersion = "9.7.4"
        let connectionID: UInt32 = 42
        private let answering: Answering

        init(_ answering: @escaping Answering) { self.answering = answering }

        func answer(to statement: [UInt8]) throws(ClientError) -> MySQLConnection.Answer {
            guard let answer = answering(statement) else { throw ClientError(.closed, at: "db1:3306", "the connection was lost") }
            return answer
        }
    }

    private static let executed = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5"

    private static func server() -> FakeServer {
        FakeServer { client in
            try client.logIn()
            let column = ColumnDefinition(name: "value", type: .init(rawValue: 253), collation: 45, length: 80)
            while true {
                switch String(decoding: try client.receive().dropFirst(), as: UTF8.self) {
                case "SELECT @@GLOBAL.gtid_executed": try client.answer(ResultSet(columns: [column], rows: [[Array(executed.utf8)]]))
                case "SHUTDOWN": try client.error(.specificAccessDenied, "Access denied")
                default: try client.ok()
                }
            }
        }
    }

    /// It logs in by itself, and sends five statements.
    private func job(at url: MySQLURL) throws -> [String] {
        let session = try MySQLSession(to: url, password: nil, profile: .standard)
        try session.query("STOP \(session.words.replica)")
        var values = ["\(try session.gtids())"]
        var batch = StatementBatch()
        for text in ["BEGIN", "SELECT @@GLOBAL.gtid_executed"] {
            let bytes = Array(text.utf8)
            batch.append(bytes.span.bytes)
        }
        try session.run(batch, streamingFrom: 1, takeRow: { values.append(String(decoding: $1[0] ?? [], as: UTF8.self)) }, { _, _ in })
        return values
    }

    private func job(at url: MySQLURL, answeredBy makeAnswering: @escaping @Sendable () -> Answering) throws -> [String] {
        let provider: ServerStandIns.Provider = { asked, _, _ in asked.port == url.port ? .success(StandIn(makeAnswering())) : nil }
        ServerStandIns.providers.withLock { $0[url.withoutPassword] = provider }
        defer { ServerStandIns.providers.withLock { $0[url.withoutPassword] = nil } }
        return try job(at: url)
    }

    @Test func `a job is recorded, replayed, and interrupted after each statement`() throws {
        let server = Self.server()
        defer { withExtendedLifetime(server) {} }
        let url = try server.url()
        let record = Record<[Exchange]>([])
        let values = try job(at: url) {
            let real = try? MySQLConnection(to: url, password: nil, options: .init(), standIn: nil)
            return { statement in
                guard let answer = try? real?.answer(to: String(decoding: statement, as: UTF8.self)) else { return nil }
                record.change { $0.append((statement, answer)) }
                return answer
            }
        }
        let exchanges = record.value
        #expect(values == [Self.executed, Self.executed] && exchanges.count == 5)
        func replay(_ count: Int) throws -> [String] {
            try job(at: url) {
                var rest = exchanges.prefix(count)
                return { statement in rest.popFirst().flatMap { $0.statement == statement ? $0.answer : nil } }
            }
        }
        #expect(try replay(exchanges.count) == values)
        for count in exchanges.indices {
            let error = #expect(throws: ToolError.self) { try replay(count) }
            #expect(error?.code == .unreachable)
        }
    }

    @Test func `a refusal has its number, and the session goes on`() throws {
        let server = Self.server()
        defer { withExtendedLifetime(server) {} }
        let session = try MySQLSession(to: server.url(), password: nil, profile: .serverDefaults)
        let error = #expect(throws: ToolError.self) { try session.query("SHUTDOWN") }
        #expect(error?.code == .notPermitted && session.lastRefusal == .specificAccessDenied)
        try session.query("DO 1")
        #expect(session.lastRefusal == nil)
    }
}
