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
        #expect(reserve.renew(with: connection, try ObservedServer(of: connection), .empty))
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
