import Common
import MySQLWire
import Testing

@testable import NodeAdmin
@testable import NodeOperations
@testable import NodeUpstream

/// Which servers the cluster can switch to.
@Suite struct UpstreamSwitchTests {
    /// The `server_uuid` of the source, of the new server, and of another one.
    private static let a = SourceFile.source.description
    private static let b = "4e11fa47-71ca-11e1-9e33-c80aa9429562"
    private static let c = "5e11fa47-71ca-11e1-9e33-c80aa9429562"

    struct Case: Sendable {
        var title: String
        /// GTID sets, with a letter for each UUID.
        var log = "a:1-5,b:1-3"
        /// The log after the server was asked.
        var newLog: String?
        var executed = "a:1-5,b:1-3"
        var purged = ""
        var accepted = ""
        /// The server that the new one replicates from.
        var source: String?
        /// The server that the source replicates from.
        var sourceOfSource: String?
        /// The code of the refusal, and what --force accepts; nil if it accepts nothing.
        var refusal: String?
        var loss: String? = ""
    }

    private static func set(_ text: String) throws -> GTIDSet {
        try GTIDSet(parsing: text.replacing("a:", with: a + ":").replacing("b:", with: b + ":").replacing("c:", with: c + ":"))
    }

    private static func facts(_ uuid: String, _ executed: String, from source: String?) throws -> UpstreamPreparation.Facts {
        var facts = UpstreamPreparation.Facts()
        facts.serverUUID = uuid
        facts.executed = try set(executed)
        facts.sources = source.map { [$0: true] } ?? [:]
        return facts
    }

    @Test(arguments: [
        Case(title: "it has the same transactions"),
        Case(title: "it lacks some", executed: "a:1-3,b:1-3", refusal: "other_history", loss: "a:4-5"),
        Case(title: "it lacks what was accepted", executed: "a:1-3,b:1-3", accepted: "a:4-5"),
        Case(title: "it committed some alone", executed: "a:1-5,b:1-4", refusal: "other_history"),
        Case(title: "it has received some from the source first", executed: "a:1-7,b:1-3"),
        Case(title: "it has received some from the source's own source first", executed: "a:1-5,b:1-3,c:1", sourceOfSource: c),
        Case(title: "it has some of an unknown server", executed: "a:1-5,b:1-3,c:1", refusal: "other_history"),
        Case(title: "it has lost its own", executed: "a:1-5,b:1-2", refusal: "lost_transactions", loss: nil),
        Case(
            title: "it has lost its own, which was accepted", executed: "a:1-5", accepted: "b:1-3", refusal: "lost_transactions", loss: nil),
        Case(title: "it has purged some", executed: "a:1-5,b:1-3,c:1-9", purged: "c:1-9", refusal: "purged_transactions", loss: nil),
        Case(title: "it is behind", executed: "a:1-4,b:1-3", source: a, refusal: "server_behind", loss: "a:5"),
        Case(title: "it follows, and the log grows", newLog: "a:1-6,b:1-3", source: a),
        Case(title: "it does not follow, and the log grows", newLog: "a:1-6,b:1-3", refusal: "other_history", loss: "a:6"),
        Case(title: "the source follows it, and the log grows", newLog: "a:1-5,b:1-4", sourceOfSource: b),
    ])
    func `a server is refused if it lacks transactions or has others, and force accepts what replicas can do with`(_ given: Case) throws {
        var server = try Self.facts(Self.b, given.executed, from: given.source)
        server.purged = try Self.set(given.purged)
        let log = try Self.set(given.log)
        let target = SwitchTarget(
            address: "db2:3306", facts: server, source: try Self.facts(Self.a, "a:1-5,b:1-3", from: given.sourceOfSource), log: log)
        let newLog = try given.newLog.map(Self.set) ?? log
        func loss(isForced: Bool) throws(AdminError) -> GTIDSet {
            try target.loss(of: newLog, accepted: (try? Self.set(given.accepted)) ?? GTIDSet(), isForced: isForced)
        }
        if let refusal = given.refusal {
            #expect(#expect(throws: AdminError.self) { try loss(isForced: false) }?.code == refusal)
        } else {
            #expect(try loss(isForced: false).isEmpty)
        }
        if let accepted = given.loss {
            #expect(try loss(isForced: true) == Self.set(accepted))
        } else {
            #expect(#expect(throws: AdminError.self) { try loss(isForced: true) }?.code == given.refusal)
        }
    }

    @Test func `a server that refuses the password leaves the upstream as it is, and the option for the right one is named`() {
        let refused = UpstreamFailure(login: HandshakeFailure(.refused(.accessDenied), "Access denied"), as: "repl", at: "db2:3306")
        let error = AdminError.notChanged([refused])
        #expect(error.message == "the upstream was not changed: the upstream db2:3306 refuses the login of 'repl': Access denied")
        #expect(error.hint.hasPrefix("Specify the account's password on that server with --password-file"))
    }

    @Test func `a refusal names the transactions`() throws {
        let server = try Self.facts(Self.b, "a:1-3,b:1", from: nil)
        let target = SwitchTarget(
            address: "db2:3306", facts: server, source: try Self.facts(Self.a, "a:1-5", from: nil), log: try Self.set("a:1-5"))
        let error = #expect(throws: AdminError.self) { try target.loss(of: target.log, accepted: GTIDSet(), isForced: false) }
        #expect(
            error?.message
                == "the upstream was not changed: db2:3306 is missing transactions from the cluster log: \(Self.a):4-5, and has transactions that neither the cluster log nor the current upstream has: \(Self.b):1"
        )
    }
}
