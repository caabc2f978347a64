import ArgumentParser
import ClusterAPI
import Common
import Job

struct ErrantCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "errant",
        abstract: "Shows the transactions that only one server has, or covers their GTIDs.",
        discussion: """
            Such a server cannot become the primary. --cover commits an empty transaction with each of these GTIDs at the primary, so that \
            all servers have the same GTIDs. It refuses if a transaction has changed rows or tables, or is no longer in the server's binlog.

            With --force, the server keeps these changes, and no other one gets them. It can become the primary again. To undo the changes \
            instead, use kingbus-ctl servers rejoin.

            EXAMPLES
              kingbus-ctl servers errant db2
              kingbus-ctl servers errant db2 --cover
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Argument(help: "The server.")
    var name: String

    @Flag(help: "Commit empty transactions with their GTIDs at the primary.")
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
        let text = covered.isEmpty ? ErrantAnswer.nothing(name) : "covered with empty transactions: \(Wording.briefSet("\(covered)"))\n"
        StandardStreams.write(connection.output == .json ? result + [UInt8(ascii: "\n")] : Array(text.utf8))
        return .success
    }
}

extension ErrantAnswer {
    fileprivate static func nothing(_ server: String) -> String { "\(server) has no transactions of its own\n" }

    func text(server: String) -> String {
        guard !gtidSet.isEmpty else { return Self.nothing(server) }
        var table = Table(["GTID", "TIME", "CHANGES DATA", "CONTENT"])
        for transaction in transactions {
            table.add([transaction.gtid, transaction.time, transaction.changesData ? "yes" : "no", transaction.summary])
        }
        let sets = [("only \(server) has", gtidSet), ("data is changed by", changingGTIDSet), ("not read from its binlog", unreadGTIDSet)]
        var lines = sets.filter { !$0.1.isEmpty }.map { "\($0): \(Wording.briefSet($1))" }
        let command = "kingbus-ctl servers errant \(server) --cover"
        if changingGTIDSet.isEmpty, unreadGTIDSet.isEmpty {
            lines.append("they change no data; to cover them: \(command)")
        } else {
            if unreadGTIDSet.isEmpty { lines.append("to undo them, if it has applied nothing since: kingbus-ctl servers rejoin \(server)") }
            lines.append("to keep them only there: \(command) --force")
        }
        return (transactions.isEmpty ? "" : table.text + "\n") + lines.map { $0.onOneLine + "\n" }.joined()
    }
}
