import Foundation
import TestSupport

/// The chart, installed as `docs/guides/kubernetes.md` says, with a real primary.
final class ChartInstallation {
    struct Status: Decodable {
        struct Member: Decodable { var name: String, role: String, reachable: Bool }
        struct Alert: Decodable { var code: String, message: String }

        var clusterID: String
        var executedGTIDSet: String
        var members: [Member]
        var alerts: [Alert]

        enum CodingKeys: String, CodingKey {
            case members, alerts
            case clusterID = "cluster_id"
            case executedGTIDSet = "executed_gtid_set"
        }
    }

    let kubernetes: ImitatedKubernetes
    private let primary: MySQLServer
    private let files: TemporaryFolder
    private let values: [String]
    /// The commands of the manual that create the secret, the token and the certificates.
    private let commands: String
    private var clusterID: String?

    /// Starts three pods, and does not wait for them.
    init() async throws {
        let network = try await NamespaceNetwork(members: 5)
        let account = MySQLServer.Account()
        primary = try await MySQLServer.start(
            "primary", options: MySQLServer.quickOptions + ["--bind-address=*"], in: network.outside.space)
        try await primary.execute(
            """
            CREATE USER \(account.name) IDENTIFIED BY '\(account.password)';
            GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO \(account.name);
            CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT)
            """)
        // There is no API server for the updater.
        values = [
            "upstream={mysql://\(account.name)@\(network.outside.address):\(primary.port)}", "options.min-free=1MiB", "manualUpdates=true",
        ]
        let chart = try await RenderedChart(values)
        kubernetes = try ImitatedKubernetes(network, chart)
        files = try TemporaryFolder("secrets")
        let page = try String(contentsOfFile: Repository.root + "/docs/guides/kubernetes.md", encoding: .utf8)
        commands = page.components(separatedBy: "\n\n").filter { $0.contains("openssl req") }.joined()

        try await Command.succeed("/bin/sh", ["-ec", "cd '\(files.path)'\n" + commands])
        try await kubernetes.setSecret(
            "kingbus",
            ["secret": file("secret"), "token": file("token"), "upstream-password": account.password, "replica-password": account.password])
        try await setCertificate(file("tls.crt"), key: file("tls.key"))
        try await kubernetes.apply(chart)
    }

    func file(_ name: String) throws -> String { try String(contentsOfFile: files.path(name), encoding: .utf8) }

    /// Makes `tls.crt` and `tls.key` again, with the same authority.
    func makeCertificate() async throws {
        let lines = commands.split(separator: "\n").filter { !$0.contains("-out ca.crt") && !$0.contains("openssl rand") }
        try await Command.succeed("/bin/sh", ["-ec", "cd '\(files.path)'\n" + lines.joined(separator: "\n")])
    }

    func setCertificate(_ certificate: String, key: String) async throws {
        try await kubernetes.setSecret("kingbus-tls", ["tls.crt": certificate, "tls.key": key, "ca.crt": file("ca.crt")])
    }

    func chart(_ more: [String]) async throws -> RenderedChart { try await RenderedChart(values + more) }

    /// Does what `helm upgrade` does. A busy machine may need more attempts than the Job has.
    func upgrade(_ more: String...) async throws {
        let next = try await chart(more)
        try await eventually("the Job to succeed", pausingUpTo: .seconds(1)) {
            let result = try await kubernetes.runHook(of: next)
            guard result.status == .code(0) else { throw CommandFailed(description: result.errors) }
            return true
        }
        try await kubernetes.apply(next)
    }

    func status(in pod: Int = 0) async throws -> Status {
        let result = try await kubernetes.execute(in: pod, "kingbus-ctl", "status", "--output", "json")
        guard !result.output.isEmpty else { throw CommandFailed(description: result.errors) }
        return try JSONDecoder().decode(Status.self, from: result.output)
    }

    func write() async throws { try await primary.execute("INSERT INTO shop.t VALUES ()") }

    /// Writes a row, and waits until the pods are ready and are the voters of the first cluster, with the same log and all transactions.
    func settle(pods count: Int) async throws {
        try await write()
        let executed = try await primary.executedGTIDSet()
        do {
            for pod in 0..<count {
                try await eventually("pod \(pod) to be ready", pausingUpTo: .seconds(1)) {
                    for number in 0..<count { try await kubernetes.restartIfRemoved(number) }
                    return try await kubernetes.passes("readinessProbe", pod)
                }
            }
            try await eventually("\(count) voters with all transactions", pausingUpTo: .seconds(1)) {
                let status = try await status()
                clusterID = clusterID ?? status.clusterID
                guard status.members.map(\.name).sorted() == (0..<count).map(kubernetes.name), status.clusterID == clusterID,
                    status.members.allSatisfy({ $0.reachable && $0.role != "learner" }), status.alerts.isEmpty,
                    status.executedGTIDSet == executed
                else { throw CommandFailed(description: "\(status)") }
                return try await kubernetes.execute(in: 0, "kingbus-ctl", "verify").status == .code(0)
            }
        } catch {
            let logs = kubernetes.pods.keys.sorted().map { "\n-- pod \($0)\n\(kubernetes.log($0).suffix(3000))" }
            throw CommandFailed(description: "\(error)\(logs.joined())")
        }
    }
}
