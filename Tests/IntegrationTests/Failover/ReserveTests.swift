import Common
import MySQLClient
import MySQLWire
import NodeUpstream
import TestSupport
import Testing

@testable import NodeFailover

extension IntegrationTests.Fencing {
    private static func renew(_ reserve: ConnectionReserve, port: Int) throws {
        let connection = try MySQLConnection(to: MySQLURL(parsing: "mysql://kingbus@127.0.0.1:\(port)"), password: nil)
        let facts = try ObservedServer(of: connection)
        // The login's own limit must not hold for the reserve.
        connection.answerTimeoutMilliseconds = 1
        #expect(reserve.renew(with: connection, facts, .empty))
    }

    @Test("behind a script of CREATE USER, the fence tries one login, and then takes its connections from the reserve")
    func wholeReserve() async throws {
        let (server, reserve) = (try await Self.formerPrimary().primary, ConnectionReserve())
        for _ in 0..<4 { try Self.renew(reserve, port: server.port) }
        let script = Task {
            while !Task.isCancelled {
                if (try? await server.query("CREATE USER u\(UInt32.random(in: 0 ... .max))")) != nil {
                    Issue.record("a commit is reported")
                }
            }
        }
        defer { script.cancel() }
        try await eventually("the statement to wait") { reserve.ask()?.facts.owned.isEmpty == false }
        let link = try Link(to: server.port)
        let outcome = try await Self.fence(port: link.port, reserve: reserve)
        #expect(outcome.failure == nil && outcome.expendable.count == 1, "\(outcome)")
        // It may log in once more after its ACK.
        #expect(link.accepted < 3)
    }

    @Test("a caller can wait for a slow connection with a role")
    func slowReserve() async throws {
        let (server, reserve) = (try await Self.formerPrimary().primary, ConnectionReserve())
        let link = try Link(to: server.port)
        for port in [link.port, server.port] { try Self.renew(reserve, port: port) }
        link.setDelay(.milliseconds(400))
        let connection = try #require(reserve.take(withinMilliseconds: 30_000))
        #expect(try connection.query("SELECT CURRENT_ROLE()").text(row: 0, column: 0) != "NONE")
        link.stop()
    }

    @Test("half of the reserve has a role, also if it is used between the logins")
    func kindsInReserve() async throws {
        let (server, reserve) = (try await Self.formerPrimary().primary, ConnectionReserve())
        for _ in 0..<7 {
            try Self.renew(reserve, port: server.port)
            try await eventually("an answer") { reserve.ask() != nil }
        }
        var roles: [String?] = []
        try await eventually("four connections") {
            if let connection = reserve.take() { roles.append(try connection.query("SELECT CURRENT_ROLE()").text(row: 0, column: 0)) }
            return roles.count == 4
        }
        #expect(roles.count { $0 == "NONE" } == 2 && reserve.take() == nil)
    }

    @Test("the late answer to a ping does not count, and the connection stays in reserve")
    func lateAnswer() async throws {
        let (server, reserve) = (try await Self.formerPrimary().primary, ConnectionReserve())
        let link = try Link(to: server.port)
        try Self.renew(reserve, port: link.port)
        link.setDelay(.seconds(2))
        // Each attempt waits for half a second, so the first answer arrives during one of them.
        for _ in 0..<12 {
            #expect(reserve.take() == nil)
            await Task.yield()
        }
        link.setDelay(.zero)
        try await eventually("an answer in time") { reserve.take() != nil }
        link.stop()
    }
}
