import ArgumentParser
import Common
import Glibc
import Logging
import NodeBase
import ToolArguments

/// Each option is declared here, and nowhere else: its variable and its key in the configuration file follow from its name.
@main
struct KingbusNode: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kingbus-node",
        abstract: "A highly available MySQL binlog server. It stores the binlog of a primary and streams it to replicas.",
        discussion: """
            Every option can also be set in the environment (KINGBUS_DATA_DIR for --data-dir) or in the --config file (data-dir: …). \
            The command line takes precedence over the environment, and the environment over the file.

            EXAMPLES
              Read from db1, store the log in ./kingbus-data, and serve replicas at
              127.0.0.1:3307. The node prompts for the password:
                kingbus-node --upstream mysql://repl@db1:3306

              With passwords from files, and a user for replicas:
                kingbus-node --upstream mysql://repl@db1:3306 \\
                  --upstream-password-file up.txt --mysql-listen 0.0.0.0:3307 \\
                  --replica-user repl --replica-password-file down.txt

              One of three nodes, from a bundle created by kingbus-ctl init:
                sudo kingbus-node install kb1.bundle

              The first of three nodes, set up manually. All need the same secret file:
                (umask 077; openssl rand -hex 32 > secret)
                kingbus-node --name n1 --secret-file secret --peer-listen 0.0.0.0:7707 \\
                  --initial-cluster n1=kb1:7707,n2=kb2:7707,n3=kb3:7707 \\
                  --peer-tls-cert n1.pem --peer-tls-key n1.key --peer-tls-ca ca.pem \\
                  --upstream mysql://repl@db1:3306 --upstream-password-file up.txt

              A fourth node, which joins the running cluster:
                kingbus-node --name n4 --join https://kb1:8707 --admin-token-file token …

              On a replica:
                CHANGE REPLICATION SOURCE TO SOURCE_HOST='kingbus', SOURCE_PORT=3307,
                  SOURCE_USER='repl', SOURCE_PASSWORD='…', SOURCE_AUTO_POSITION=1,
                  SOURCE_SSL=1;

            ENVIRONMENT
              KINGBUS_UPSTREAM_PASSWORD, or else MYSQL_PWD: the upstream password, if no password file is specified

            EXIT CODES
              0 stopped by a signal, 1 cannot start or continue, 64 invalid options, 65 the data directory cannot be used, \
            77 the cluster rejected the token for --join
            """,
        version: kingbusVersion, subcommands: [InstallCommand.self]
    )

    @Option(help: "A YAML file with these options (data-dir for --data-dir).", completion: .file(extensions: ["yaml", "yml"]))
    var config: String?
    @Flag(help: "Only validate the options and their files, and warn about likely mistakes. Exits with code 64 if the node cannot start.")
    var checkConfig = false
    @Option(help: "This node's name in the cluster (default: the host name).")
    var name: String?
    @Option(help: "The name of a new cluster. For an existing cluster, use kingbus-ctl apply.")
    var clusterName: String?
    @Option(help: "The directory for the cluster log and all other data (default: ./kingbus-data).", completion: .directory)
    var dataDir: String?
    @Option(help: "The listen address for the other nodes (default: 127.0.0.1:7707).")
    var peerListen: String?
    @Option(help: "The address at which other nodes reach the peer port (default: as in --initial-cluster, or else --peer-listen).")
    var peerAdvertise: String?
    @Option(help: "The listen address for replicas and other binlog clients (default: 127.0.0.1:3307).")
    var mysqlListen: String?
    @Option(help: "The address at which replicas reach the MySQL port (default: --mysql-listen).")
    var mysqlAdvertise: String?
    @Option(help: "Maximum connections per user on the MySQL port (default: 95% of the total if there are several users, else the total).")
    var maxUserConnections: String?
    @Option(help: "The listen address of the HTTP API (default: 127.0.0.1:8707).")
    var adminListen: String?
    @Option(help: "The address at which kingbus-ctl reaches the HTTP API (default: --admin-listen).")
    var adminAdvertise: String?
    @Option(help: "The members of a new cluster, as n1=host:7707,n2=host:7707,n3=host:7707; the same list on every node.")
    var initialCluster: String?
    @Option(
        help: """
            Join a running cluster through these admin addresses, such as https://kb1:8707,https://kb2:8707. \
            With --initial-cluster, the node joins only if the cluster already exists.
            """)
    var join: String?
    @Flag(help: "With --join: rejoin the cluster if the data directory was lost, or if this node was removed before it started.")
    var rejoin = false
    @Flag(
        help: """
            After quorum is permanently lost: make this node the only member of a new cluster, keeping all its data. \
            Use this option on one node only. It has no effect on later starts.
            """)
    var forceNewCluster = false
    @Option(help: "For a new cluster: the MySQL server to read from, as mysql://user@host:3306?ssl-mode=…. Repeat for more servers.")
    var upstream: [String] = []
    @Option(help: "A file with the upstream's password.", completion: .file())
    var upstreamPasswordFile: String?
    @Option(help: "For a new cluster: the first user for replicas. For an existing cluster, use kingbus-ctl users.")
    var replicaUser: String?
    @Option(help: "A file with the password of --replica-user.", completion: .file())
    var replicaPasswordFile: String?
    @Option(help: "For a new cluster: start after this GTID set instead of the upstream's gtid_purged.")
    var startGtidSet: String?
    @Option(help: "For a new cluster: the server_id of Kingbus (default: derived from the cluster ID).")
    var serverId: String?
    @Option(help: "For a new cluster: the server_uuid of Kingbus (default: the cluster ID).")
    var serverUuid: String?
    @Option(help: "For a new cluster: the size of a log segment file, such as 64MiB (default: 1GiB, or less on a small disk).")
    var segmentSize: String?
    @Option(
        help: """
            For a new cluster: purge the oldest segments while the log exceeds this size, such as 100GiB; or none (default: \
            three quarters of the free space on the smallest disk).
            """)
    var retainBytes: String?
    @Option(help: "For a new cluster: purge a segment this long after its last event arrived, such as 12h or 7d (default: keep all).")
    var retainAge: String?
    @Option(help: "Stop storing new events while free disk space is below this limit, such as 5% or 10GiB (default: 5%).")
    var minFree: String?
    @Option(help: "Start an election after this long without a message from the leader (default: 1000ms).")
    var electionTimeout: String?
    @Option(help: "How often the leader sends a heartbeat to the other nodes (default: 100ms).")
    var heartbeatInterval: String?
    @Option(help: "From 0 to 100. Among the nodes that have caught up, the one with the highest priority becomes leader (default: 50).")
    var leaderPriority: String?
    @Option(
        help:
            "The node's zone, as in kingbus-ctl servers add --zone. At equal priority, a node in the primary's zone becomes leader."
    )
    var zone: String?
    @Option(help: "A program that the leader runs before and after each failover or switchover.", completion: .file())
    var failoverHook: String?
    @Option(help: "Kill the hook after this time, from 1s to 5m (default: 10s).")
    var failoverHookTimeout: String?
    @Flag(help: "In an automatic failover, do not promote a server until the hook has succeeded for 'closed' (the old primary is cut off).")
    var failoverHookRequired = false
    @Option(
        help:
            "A file with the key of the stored passwords and of an encrypted log (default: DATA-DIR/secret).", completion: .file())
    var secretFile: String?
    @Option(help: "Certificate of the peer port, PEM. The node also presents it when it connects to other nodes.", completion: .file())
    var peerTlsCert: String?
    @Option(help: "Private key of the peer port, PEM.", completion: .file())
    var peerTlsKey: String?
    @Option(help: "The CA of the nodes' certificates, PEM. It must not sign any other certificates.", completion: .file())
    var peerTlsCa: String?
    @Option(help: "Certificate of the MySQL port, PEM.", completion: .file())
    var mysqlTlsCert: String?
    @Option(help: "Private key of the MySQL port, PEM.", completion: .file())
    var mysqlTlsKey: String?
    @Option(
        help: "The CA of the clients' certificates, PEM. With this option, the MySQL port rejects clients without a certificate.",
        completion: .file())
    var mysqlTlsCa: String?
    /// Rejects all clients without TLS, even on loopback. Stored configuration files name it.
    @Flag(help: .hidden)
    var mysqlRequireTls = false
    /// Rejects all binlog clients while the cluster has no users, so that a node from a bundle can start before `kingbus-ctl apply`.
    @Flag(help: .hidden)
    var mysqlRequireUser = false
    @Option(help: "Certificate of the admin port, PEM.", completion: .file())
    var adminTlsCert: String?
    @Option(help: "Private key of the admin port, PEM.", completion: .file())
    var adminTlsKey: String?
    @Option(help: "The CA of the admin ports' certificates, PEM. It is used with --join https://….", completion: .file())
    var adminTlsCa: String?
    @Option(help: "A file with the token that allows changes to the cluster.", completion: .file())
    var adminTokenFile: String?
    @Option(help: "A file with the token that allows read-only access.", completion: .file())
    var adminReadTokenFile: String?
    @Flag(help: "Allow connections from other hosts without TLS, users or tokens.")
    var insecure = false
    @Option(help: "The minimum level logged to stderr: trace, debug, info, notice, warning, error or critical (default: info).")
    var logLevel: String?
    @Option(help: "The log format: plain text, or one JSON object per line (default: text).")
    var logFormat: LogLineFormat?

    static func main() async {
        reportCrashes(of: "kingbus-node")
        // SIGHUP makes a running node read its options again. Until the node runs, the signal would end the process.
        signal(SIGHUP, SIG_IGN)
        var command = parsed(Array(CommandLine.arguments.dropFirst()))
        do { try await command.perform() } catch { end(with: error) }
    }

    func run() async throws {
        do {
            let configuration = try NodeConfiguration(self, onLogFormat: LineLogHandler.setFormat)
            guard !checkConfig else { return try configuration.check() }
            let arguments = Array(CommandLine.arguments.dropFirst())
            try await Node.run(configuration) { try NodeConfiguration(Self.parse(arguments)) }
        } catch let error as NodeError {
            LineLogHandler.report("\(error)")
            throw checkConfig ? ExitCode.validationFailure : ExitCode(error.exitCode)
        }
    }
}

extension LogLineFormat: ExpressibleByArgument {}
