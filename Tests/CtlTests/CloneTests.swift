import ClusterAPI
import Common
import LogFormat
import MySQLWire
import Testing

@testable import ClusterSetup
@testable import MySQLClient
@testable import kingbus_ctl

/// Which servers get a copy of the data, and from which one.
@Suite struct CloneTests {
    private static func server(_ name: String, _ role: ServerStatus.Role, version: String = "8.0.33") -> ServerStatus {
        var server = ServerStatus(
            name: name, address: "\(name):3306", serverUUID: "u-\(name)", role: role, standing: .member, priority: 100, version: version,
            readOnly: role != .primary, lagSeconds: 0, missingGTIDSet: "", surplusGTIDSet: "", reachedBy: role == .gone ? [] : ["n1"],
            problems: [])
        server.isCandidate = role == .replica
        return server
    }

    private static let servers = ServersAnswer(
        servers: [server("db1", .primary), server("db2", .replica), server("db3", .gone)],
        primary: PrimaryAnswer(server: "db1", address: "db1:3306", epoch: 1, step: .open), automatic: true, waitsFor: nil)

    struct Case: Sendable {
        var title: String
        var code: String?
        var name = "db4"
        var address = "db4:3306"
        var change: @Sendable (inout CloneSubject, inout ServersAnswer) -> Void = { _, _ in }
    }

    private static func channel(_ name: String = "", from uuid: String) -> [ReplicationChannel] {
        var channel = ReplicationChannel(name: name)
        channel.sourceUUID = uuid
        return [channel]
    }

    @Test(arguments: [
        Case(title: "an empty server"), Case(title: "the successor of a dead one, elsewhere", name: "db3"),
        Case(title: "a successor at the same address", name: "db2", address: "db2:3306"),
        Case(title: "a replica of the primary") { subject, _ in subject.replica.facts.channels = channel(from: "u-db1") },
        Case(title: "no primary", code: "no_primary") { _, servers in (servers.primary.server, servers.primary.step) = (nil, .closed) },
        Case(title: "the primary's name", code: "is_primary", name: "db1"),
        Case(title: "the primary at another address", code: "is_primary") { subject, _ in subject.replica.facts.serverUUID = "u-db1" },
        Case(title: "a registered server with a new name", code: "server_exists") { subject, _ in subject.replica.facts.serverUUID = "u-db2"
        },
        Case(title: "the name of a server that answers", code: "server_exists", name: "db2"),
        Case(title: "another primary", code: "in_use") { subject, _ in subject.replica.replicas = ["x"] },
        Case(title: "another set's replica", code: "in_use") { subject, _ in subject.replica.facts.channels = channel(from: "x") },
        Case(title: "a named channel", code: "in_use") { subject, _ in subject.replica.facts.channels = channel("other", from: "") },
        Case(title: "a member of a group", code: "in_use") { subject, _ in
            subject.replica.facts.variables["group_replication_group_name"] = "g"
        },
        Case(title: "a server with clients", code: "in_use") { subject, _ in subject.clients = ["app@web1"] },
        Case(title: "a server that was promoted by hand", code: "in_use", name: "db2", address: "db2:3306") { subject, _ in
            (subject.replica.facts.serverUUID, subject.clients) = ("u-db2", ["app@web1"])
        },
        Case(title: "a lone primary without clients at the moment", code: "in_use") { subject, _ in
            let uuid = "00000000-0000-0000-0000-000000000077"
            (subject.replica.facts.serverUUID, subject.databases) = (uuid, ["blog"])
            subject.replica.facts.executed = (try? GTIDSet(parsing: "\(uuid):1-9")) ?? GTIDSet()
        },
        Case(title: "a delayed replica", code: "server_settings") { subject, _ in
            subject.replica.facts.channels = channel(from: "u-db1")
            subject.replica.facts.channels[0].delaySeconds = 15
        },
        Case(title: "the primary's server_id", code: "server_settings") { subject, _ in subject.replica.facts.serverID = 1 },
        Case(title: "no status of a copy", code: "server_settings") { subject, _ in
            subject.replica.facts.variables["performance_schema"] = "OFF"
        },
        Case(title: "no GTIDs", code: "server_settings") { subject, _ in subject.replica.facts.variables["gtid_mode"] = "OFF" },
        Case(title: "a filter in my.cnf", code: "server_settings") { subject, _ in subject.replica.waitingFilters = ["replicate_do_db": "a"]
        },
        Case(title: "a weak login", code: "access_denied") { subject, _ in
            subject.replica.facts.grants = Grants(["GRANT SELECT ON *.* TO `a`@`%`"])
        },
    ])
    func `only a server that nobody needs is overwritten`(given: Case) throws {
        var facts = ObservedServer()
        (facts.version, facts.serverUUID, facts.serverID) = ("8.0.33", "new", 4444)
        var (subject, servers) = (CloneSubject(replica: ReplicaServer(facts: facts)), Self.servers)
        given.change(&subject, &servers)
        subject.replica.facts.checkRequirements()
        var status = try SampleStatus.status(SampleStatus.json())
        status.upstream.serverID = 1
        let refusal =
            subject.refusal(asRecipient: given.name, at: given.address, servers, status) ?? subject.settingsRefusal(isCandidate: true)
        #expect(refusal?.apiCode == given.code, "\(given.title)")
    }

    @Test func `a login that fails before the copy is reported as leaving the server whole`() async throws {
        let login = CloneCopy.Login(url: try MySQLURL(parsing: "mysql://kingbus@db2"), password: nil)
        let full: ServerStandIns.Provider = { _, _, _ in .failure(ClientError(.refused(.tooManyConnections), at: "db2", "it is full")) }
        let recipient = CloneSubject(replica: ReplicaServer(facts: ObservedServer()))
        let error = await #expect(throws: ToolError.self) {
            try await ServerStandIns.provider.withValue(full) {
                try await CloneCopy(logins: [login], report: { _ in }).run(at: recipient, from: login, tls: LinkTLS(), plugins: [])
            }
        }
        #expect(error?.has(.notCopied) == true)
    }

    @Test func `a marked server is not a donor, and a marked primary protects the servers without a mark`() {
        var servers = Self.servers
        func donor(isForced: Bool = false) -> String? {
            CloneSubject.donor(for: "db4", release: ServerVersion(8, 0, 33), servers, onlyPrimary: false, isForced: isForced)?.name
        }
        func isRefused(_ uuid: String, databases: [String] = ["shop"]) -> Bool {
            var subject = CloneSubject(replica: ReplicaServer(facts: ObservedServer()), databases: databases)
            subject.replica.facts.serverUUID = uuid
            return subject.refusalForRows(of: "db", servers) != nil
        }
        servers.servers[1].rowFindings = ["shop.t: 1 row is missing"]
        #expect(donor() == "db1" && donor(isForced: true) == "db1" && !isRefused("u-db3"))
        servers.servers[0].rowFindings = ["shop.t: 1 row is missing"]
        #expect(donor() == nil && donor(isForced: true) == "db1")
        #expect(isRefused("u-db3") && isRefused("u-removed") && !isRefused("u-db2") && !isRefused("u-new", databases: []))
    }

    @Test func `the donor of a copy that was begun is known`() {
        var facts = ObservedServer()
        facts.persisted = ["clone_valid_donor_list": "db1:33060,\(ObservedServer.copyMarker)"]
        #expect(facts.isCloned(from: "db1:33060") && !facts.isCloned(from: "db1:3306"))
    }

    @Test func `a sound replica gives the copy, or else the primary, if its release fits`() {
        func donor(_ name: String, _ release: String, onlyPrimary: Bool = false) -> String? {
            CloneSubject.donor(for: name, release: ServerVersion(parsing: release), Self.servers, onlyPrimary: onlyPrimary)?.name
        }
        #expect(donor("db4", "8.0.33") == "db2" && donor("db2", "8.0.33") == "db1")
        #expect(donor("db4", "8.0.33", onlyPrimary: true) == "db1")
        #expect(donor("db4", "8.0.40") == nil && donor("db4", "8.4.2") == nil)
        #expect(CloneDonors.canClone(between: ServerVersion(8, 0, 37), ServerVersion(8, 0, 41)))
    }
}
