import ArgumentParser
import Common
import Foundation
import LogFormat
import Logging
import Synchronization
import TestSupport
import Testing

@testable import NodeBase
@testable import kingbus_node

/// Mistakes in the options: which are refused, and which only cause a warning.
@Suite struct ConfigurationWarningTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func file(_ name: String, _ text: String) throws -> String { try folder.write(Array(text.utf8), name) }

    private func configuration(_ arguments: [String], _ environment: [String: String] = [:]) throws -> NodeConfiguration {
        let command = try #require(
            try KingbusNode.parseAsRoot(["--name", "n1", "--data-dir", folder.path("data")] + arguments) as? KingbusNode)
        return try NodeConfiguration(command, environment: environment)
    }

    private func warnings(_ arguments: [String], _ environment: [String: String] = [:]) throws -> [String] {
        try configuration(arguments, environment).warnings(at: Int64(UnixTime.now.seconds))
    }

    private func expectWarning(
        _ text: String, _ arguments: [String], _ environment: [String: String] = [:], sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        let warnings = try warnings(arguments, environment)
        #expect(warnings.count == 1 && warnings[0].contains(text), "\(warnings)", sourceLocation: sourceLocation)
    }

    @Test func `a size or a time that has probably lost its unit causes a warning`() throws {
        try expectWarning("--min-free is only 5 bytes", ["--min-free", "5"])
        try expectWarning("--retain-bytes is only 500 bytes", ["--retain-bytes", "500"])
        try expectWarning("--retain-bytes is only 0 bytes", ["--retain-bytes", "0"])
        try expectWarning("--retain-age is only 7 s", ["--retain-age", "7s"])
        #expect(try warnings(["--min-free", "0", "--retain-bytes", "1MiB", "--retain-age", "1m"]) == [])
    }

    @Test func `tokens that are equal or short cause a warning`() throws {
        let (full, read) = (try file("full", String(repeating: "a", count: 16)), try file("read", String(repeating: "b", count: 16)))
        #expect(try warnings(["--admin-token-file", full, "--admin-read-token-file", read]) == [])
        try expectWarning("the same token", ["--admin-token-file", full, "--admin-read-token-file", full])
        try expectWarning(
            "--admin-read-token-file is shorter", ["--admin-token-file", full, "--admin-read-token-file", try file("x", "x")])
    }

    @Test func `a password that has no effect, or that others can see, causes a warning without the password`() throws {
        try expectWarning("ignored without --replica-user", ["--replica-password-file", try file("password", "hunter2")])
        try expectWarning("has no password", ["--replica-user", "repl"], ["KINGBUS_REPLICA_PASSWORD": "hunter2"])
        try expectWarning("a password in a URL", ["--upstream", "mysql://r:hunter2@db1"])
        #expect(try !warnings([], ["KINGBUS_PASSWORD": "hunter2"]).joined().contains("hunter2"))
    }

    @Test(.enabled(if: runsAllTests))
    func `a certificate that the other side would refuse causes a warning`() throws {
        let peer = [
            "--peer-tls-cert", try file("peer.pem", PeerCertificates.certificate), "--peer-tls-key",
            try file("peer.key", PeerCertificates.key),
            "--peer-tls-ca",
        ]
        let (own, foreign) = (PeerCertificates.authority, PeerCertificates.foreignAuthority)
        #expect(try warnings(peer + [try file("both.pem", foreign + "\n" + own)]) == [])
        try expectWarning("will reject --peer-tls-cert", peer + [try file("foreign.pem", foreign)])
        #expect(try configuration(peer + [try file("own.pem", own)]).warnings(at: 0).count { $0.contains("is not valid before") } == 2)

        let admin = [
            "--admin-tls-cert", try file("admin.pem", AdminCertificate.certificate), "--admin-tls-key",
            try file("admin.key", AdminCertificate.key),
        ]
        #expect(try warnings(admin) == [])
        try expectWarning("is not valid for kb2", admin + ["--admin-advertise", "kb2:8707"])
        try expectWarning("is not valid for 10.0.0.2", admin + ["--admin-advertise", "10.0.0.2:8707"])
        try expectWarning("set --admin-advertise", admin + ["--admin-advertise", "0.0.0.0:8707", "--join", "https://127.0.0.1:1"])
    }

    @Test func `a misspelt variable causes a warning that names the right one`() throws {
        try expectWarning("(did you mean KINGBUS_DATA_DIR?)", [], ["KINGBUS_DATADIR": "/x"])
        try expectWarning("(did you mean KINGBUS_MYSQL_REQUIRE_TLS?)", [], ["KINGBUS_MYSQL_REQUIRE_SSL": "1"])
        try expectWarning("KINGBUS_PORT is ignored", [], ["KINGBUS_PORT": "3307"])
    }

    @Test func `the variables of kingbus-ctl and of Kubernetes services cause no warning, and are not options`() throws {
        var environment = ["KINGBUS_ADMIN": "http://kb1:8707", "KINGBUS_CA": "ca", "KINGBUS_TOKEN_FILE": "t", "KINGBUS_LOG_LEVEL": "info"]
        for service in ["KINGBUS", "KINGBUS_ADMIN", "KINGBUS_MYSQL", "KINGBUS_PEER", "KINGBUS_UPSTREAM", "KINGBUS_0"] {
            let values = [
                "SERVICE_HOST": "10.0.0.1", "SERVICE_PORT": "3307", "SERVICE_PORT_MYSQL": "3307", "PORT": "tcp://10.0.0.1:3307",
                "PORT_3307_TCP": "tcp://10.0.0.1:3307", "PORT_3307_TCP_PROTO": "tcp", "PORT_3307_TCP_PORT": "3307",
                "PORT_3307_TCP_ADDR": "10.0.0.1",
            ]
            for (name, value) in values { environment["\(service)_\(name)"] = value }
        }
        #expect(try warnings([], environment) == [])
        for option in KingbusNode.settableOptions {
            #expect(!OptionSources.describesService("KINGBUS_" + option.uppercased().replacing("-", with: "_"), "tcp://10.0.0.1:1"))
        }
    }

    @Test(arguments: [
        ("datadir: /x\n", "datadir in ", "(did you mean 'data-dir'?)"), ("data_dir: /x\n", "data_dir in ", "(did you mean 'data-dir'?)"),
        ("name: n1\nupstream mysql://r:hunter2@db1: 3306\n", "the key in line 2 ", "is not an option of kingbus-node"),
        ("name: n1\nupstream: mysql://r:hunter2@db1: 3306\n", "the configuration file ", "line 2: unexpected colon"),
        ("upstream: mysql://r:hunter2@db1\nupstream: mysql://r:hunter2@db2\n", "the configuration file ", "upstream is specified twice"),
    ])
    func `an error in the file says where it is, and shows no password`(text: String, beginning: String, part: String) throws {
        let path = try file("options.yaml", text)
        let error = #expect(throws: NodeError.self) { try configuration(["--config", path]) }
        let message = error?.description ?? ""
        #expect(message.hasPrefix(beginning) && message.contains(part) && !message.contains("hunter2"), "\(message)")
    }

    @Test func `the format of the log is known before an error in another option`() throws {
        let command = try #require(
            try KingbusNode.parseAsRoot(["--config", try file("options.yaml", "log-format: json\nmin-free: much\n")]) as? KingbusNode)
        var format: LogLineFormat?
        #expect(throws: NodeError.self) { try NodeConfiguration(command, environment: [:]) { format = $0 } }
        #expect(format == .json)
    }

    @Test(.enabled(if: runsAllTests))
    func `ports and data directories that cannot work are refused`() throws {
        let plain = try file("plain", "")
        let wrong = [
            ["--mysql-listen", "127.0.0.1:8707"], ["--peer-listen", "0.0.0.0:3307", "--insecure"], ["--data-dir", ""],
            ["--data-dir", plain],
            ["--data-dir", plain + "/data"], ["--data-dir", folder.path("missing/data")],
        ]
        for arguments in wrong { #expect(throws: NodeError.self, "\(arguments)") { try configuration(arguments).checkFiles() } }
        let right = [
            ["--mysql-listen", "127.0.0.2:8707"], ["--mysql-listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"],
            ["--data-dir", folder.path("new") + "/"], ["--data-dir", "new"],
            ["--mysql-listen", "0.0.0.0:3307", "--mysql-require-user"],
        ]
        for arguments in right { try configuration(arguments).checkFiles() }
    }

    @Test func `a password of the upstream that has no effect is logged, with the command to use`() throws {
        let sealer = Sealer(key: [UInt8](repeating: 7, count: Sealer.keyBytes))
        func options(_ password: String) throws -> NodeConfiguration {
            try configuration(["--upstream", "mysql://r@db1", "--upstream-password-file", try file(password, password)])
        }
        var settings = ClusterSettings(segmentSize: 1 << 20)
        try Bootstrap.fill(&settings, try options("old"), sealer)
        let id = try SourceID(parsing: "3e11fa47-71ca-11e1-9e33-c80aa9429562")
        var state = LogState(
            clusterID: id, serverID: 1, serverUUID: id, membership: Membership(members: [ClusterFixture.member("n1")]), settings: settings)
        func logged(_ password: String) throws -> [String] {
            let lines = Mutex<[String]>([])
            let logger = Logger(label: "test") { _ in LineKeeper { line in lines.withLock { $0.append(line) } } }
            try options(password).logIgnoredUpstreamPassword(state, sealer, logger)
            return lines.withLock { $0 }
        }
        // Before the first event, the node stores the new password.
        #expect(try logged("new") == [])
        state.epoch = 1
        #expect(try logged("old") == [])
        #expect(try logged("new").map { $0.hasSuffix("kingbus-ctl upstream set URL --password-file FILE") } == [true])
    }
}
