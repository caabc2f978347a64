import Common
import MySQLWire
import Testing

@testable import MySQLClient

@Suite struct SessionTests {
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

    @Test func `a session reads GTIDs, and streams the rows of a batch`() throws {
        let server = Self.server()
        defer { withExtendedLifetime(server) {} }
        let session = try MySQLSession(to: server.url(), password: nil, profile: .standard)
        var values = ["\(try session.gtids())"]
        var batch = StatementBatch()
        for text in ["BEGIN", "SELECT @@GLOBAL.gtid_executed"] {
            let bytes = Array(text.utf8)
            batch.append(bytes.span.bytes)
        }
        try session.run(batch, streamingFrom: 1, takeRow: { values.append(String(decoding: $1[0] ?? [], as: UTF8.self)) }, { _, _ in })
        #expect(values == [Self.executed, Self.executed])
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
