import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job
import MySQLClient

struct DoctorCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Check a MySQL server for use as the upstream, and print SQL to fix its settings.",
        discussion: """
            The command connects to the server from this host and changes nothing. Log in with the Kingbus MySQL account, so that its \
            privileges are checked too. The password is read from the same sources as for upstream set.

            The output is an SQL script with explanatory comments. Review it, then run it as an administrator. Without the changes marked \
            as necessary, Kingbus cannot use the server or may lose commits. The other changes are recommendations.

            EXAMPLES
              kingbus-ctl doctor mysql://repl@db1:3306
              kingbus-ctl doctor mysql://kingbus@db2:3306 --failover
              kingbus-ctl doctor mysql://repl@db1 --password-file repl.password | mysql -h db1 -u root -p

            EXIT CODES
              0 no change is necessary, 2 changes are necessary, 69 the server is unreachable, 77 login denied
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var server: ServerOptions

    @Flag(help: "Also check the requirements for being the primary under Kingbus failover.")
    var failover = false

    /// The result as `--output json` prints it.
    private struct JSONResult: Encodable {
        var server: String
        var version: String
        var findings: [Diagnosis.Finding]
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let session = MySQLSession(try server.connect(logLevel: connection.logLevel)) { error, _ in ToolError(server: error) }
        var facts = try session.read(ObservedServer.init(of:))
        try session.read { (connection) throws(ClientError) in try facts.readAccounts(over: connection) }
        let account = try session.value("SELECT CURRENT_USER()")
        let diagnosis = Diagnosis(of: facts, tables: try NonTransactionalTable.all(in: session), forFailover: failover)
        switch connection.output {
        case .json:
            let result = JSONResult(server: session.endpoint, version: facts.version, findings: diagnosis.findings)
            StandardStreams.write(try JSON.encode(result) + [UInt8(ascii: "\n")])
        case .table:
            let title = "-- \(session.endpoint), version \(facts.version), user \(account)"
            let script = diagnosis.findings.isEmpty ? "-- no changes are needed\n" : diagnosis.script
            StandardStreams.write(Array("\(title.onOneLine)\n\n\(script)".utf8))
        }
        return diagnosis.findings.contains(where: \.necessary) ? .degraded : .success
    }
}
