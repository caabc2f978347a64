import ArgumentParser
import ClusterAPI
import Common
import Job

struct ErrantCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "errant",
        abstract: "Show a server's errant transactions, or inject empty transactions for them.",
        discussion: """
            A server with errant transactions cannot be promoted. --cover commits an empty transaction on the primary for each errant \
            GTID, so that all servers have the same GTID set. It is refused if an errant transaction changed rows or tables, or is no \
            longer in the server's binlog.

            With --force, the server keeps these changes, and no other server receives them. The server can then be promoted again. To \
            roll back the changes instead, use kingbus-ctl servers rejoin.

            EXAMPLES
              kingbus-ctl servers errant db2
              kingbus-ctl servers errant db2 --cover
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Argument(help: "The server.")
    var name: String

    @Flag(help: "Inject an empty transaction on the primary for each errant GTID.")
    var cover = false

    @Flag(help: "With --cover: accept that the server's data differs from the primary's.")
    var force = false

    func validate() throws {
        guard cover || !force else { throw ValidationError("--force needs --cover") }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        guard cover else {
            let answer = try await client.request(API.errant(name))
            try print(answer) { () throws(ToolError) in try answer.decoded().text(server: name) }
            return .success
        }
        var request = CoverRequest(force: force ? true : nil)
        var covered = GTIDSet()
        while true {
            let answer = try await client.call(API.coverErrant(name), request)
            covered.formUnion((try? GTIDSet(parsing: answer.coveredGTIDSet)) ?? GTIDSet())
            if answer.remainingGTIDSet.isEmpty { break }
            guard !answer.coveredGTIDSet.isEmpty else {
                throw ToolError(.failure, "the primary has not committed \(Wording.briefSet(answer.remainingGTIDSet))")
            }
            request.gtidSet = answer.remainingGTIDSet
        }
        let result = try JSON.encode(CoverAnswer(coveredGTIDSet: "\(covered)", remainingGTIDSet: ""))
        let text = covered.isEmpty ? ErrantAnswer.nothing(name) : "injected empty transactions for: \(Wording.briefSet("\(covered)"))\n"
        StandardStreams.write(connection.output == .json ? result + [UInt8(ascii: "\n")] : Array(text.utf8))
        return .success
    }
}

extension ErrantAnswer {
    fileprivate static func nothing(_ server: String) -> String { "\(server) has no errant transactions\n" }

    func text(server: String) -> String {
        guard !gtidSet.isEmpty else { return Self.nothing(server) }
        var table = Table(["GTID", "TIME", "CHANGES DATA", "CONTENT"])
        for transaction in transactions {
            table.add([transaction.gtid, transaction.time, transaction.changesData ? "yes" : "no", transaction.summary])
        }
        let sets = [("errant on \(server)", gtidSet), ("with data changes", changingGTIDSet), ("not read from its binlog", unreadGTIDSet)]
        var lines = sets.filter { !$0.1.isEmpty }.map { "\($0): \(Wording.briefSet($1))" }
        let command = "kingbus-ctl servers errant \(server) --cover"
        if changingGTIDSet.isEmpty, unreadGTIDSet.isEmpty {
            lines.append("these transactions change no data; to inject empty transactions: \(command)")
        } else {
            if unreadGTIDSet.isEmpty {
                lines.append("to roll them back, if \(server) has applied nothing since: kingbus-ctl servers rejoin \(server)")
            }
            lines.append("to keep the changes on \(server) only: \(command) --force")
        }
        return (transactions.isEmpty ? "" : table.text + "\n") + lines.map { $0.onOneLine + "\n" }.joined()
    }
}
