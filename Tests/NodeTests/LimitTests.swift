import ClusterAPI
import Common
import Foundation
import Hummingbird
import HummingbirdTesting
import LogFormat
import MySQLWire
import NIOCore
import Testing

@testable import NodeAdmin
@testable import NodeBase
@testable import NodeOperations
@testable import NodeServing

/// The limits of a node. Other limits are tested with the code that they belong to.
@Suite struct LimitTests {
    private static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

    private static func read(_ path: String) throws -> String { try String(contentsOf: root.appending(path: path), encoding: .utf8) }

    // MARK: - The reference

    /// For each row of the table: where its constants are. Some limits are not a constant of ours.
    private static let rows: [String: [String]] = {
        let sql = "Common/SQL/SQLLimits"
        let session = "Node/NodeServing/SQL/SessionVariables"
        let prepared = "Node/NodeServing/SQL/PreparedStatements"
        let http = "Node/NodeAdmin/AdminServer"
        let failover = "Library/LogFormat/ClusterState/FailoverSettings"
        let drill = "Library/LogFormat/ClusterState/DrillRecord"
        return [
            "connections to a node's MySQL port": ["Node/NodeServing/Connection/ServingBudget maxConnections"],
            "connections per user to the MySQL port": [],
            "binlog dumps with large buffers": ["Node/NodeServing/Connection/ServingBudget maxDumps"],
            "TLS connections with large buffers": ["Node/NodeServing/Connection/ServingBudget maxDumps"],
            "binlog dumps that read ahead in blocks of up to 2 MiB": ["Node/NodeServing/Dump/ReadAhead maxDumps"],
            "binlog dumps from the archive": ["Node/NodeServing/Files/ArchiveDumpLimiter maxDumps"],
            "wait for an archive dump slot, or for the archive store": ["Node/NodeServing/Files/ArchiveDumpLimiter waitTimeout"],
            "user name including time or GTID bounds": ["Node/NodeServing/Connection/LoginName maxBytes"],
            "unsent kernel socket data per binlog client": ["Node/NodeServing/Connection/MySQLPort maxUnsentBytes"],
            "login timeout on the MySQL port": ["Node/NodeServing/Connection/ReplicaConnection loginTimeout"],
            "logins per second": [],
            "wrong passwords per user and address": [
                "Node/NodeServing/Connection/Logins maxFast"
            ],
            "packet size before authentication": ["Library/MySQLWire/Packets/PacketFraming maxUnauthenticatedPayloadBytes"],
            "packet size, such as a binlog dump request with its GTID set": [
                "Node/NodeServing/Connection/ReplicaConnection maxCommandBytes"
            ],
            "SQL statement": ["\(sql) maxStatementBytes"],
            "statement complexity": ["\(sql) maxTokens", "\(sql) maxOperators", "\(sql) maxNesting"],
            "columns of a SELECT": ["\(sql) maxColumns"],
            "text processed by one statement": ["\(sql) maxWorkBytes"],
            "LIKE pattern": ["Node/NodeServing/SQL/LikePattern maxCharacters"],
            "user variables per connection": ["\(session) maxUserVariables", "\(session) maxUserVariableBytes"],
            "prepared statements per connection": ["\(prepared) maxCount", "\(prepared) maxTextBytes"],
            "upstream's response to a table definition query": [
                "Node/NodeServing/Definitions/Definitions answerTimeout", "Node/NodeServing/Definitions/DefinitionSession maxAnswerBytes",
            ],
            "upstream connections per node for table definitions": ["Node/NodeServing/Definitions/Definitions maxConnections"],
            "connections to a node's admin port": ["\(http) maxConnections"],
            "TLS handshake and first request on the admin port": ["\(http) firstRequestTimeout"],
            "proxies": [], "client connections per proxy": [],
            "half-closed proxy connection": ["Jobs/Proxy/Forwarding/ForwardedConnection halfClosedTimeout"],
            "connections to a node's peer port": ["Node/NodePeers/Peers maxConnections", "Node/NodePeers/Peers maxStrangers"],
            "handshake on the peer port, including TLS": ["Node/NodePeers/InboundPeer handshakeTimeout"],
            "open files per node": [],
            "idle segments that a node keeps open": ["Shared/LogStore/Segments/SegmentFiles maxIdleFiles"],
            "`locate --table` search without a match": [
                "Shared/ClusterAPI/Bodies/Locate maxSegments", "kingbus-ctl/Locate/TableSearch searchTimeout",
            ],
            "path and headers of an HTTP request": ["\(http) maxHeadBytes", "\(http) maxHeaders"],
            "path of an HTTP change request": ["\(http) maxPathBytes"],
            "HTTP request body, including any GTID set": ["\(http) maxBodyBytes"],
            "members of a cluster": ["Library/LogFormat/ClusterState/Membership maxMembers"],
            "name of a node": ["Node/NodeOperations/Members/MembersAPI maxNameBytes"],
            "users": ["Library/LogFormat/ClusterState/ClusterSettings maxUsers"],
            "consumers": ["Node/NodeOperations/Retention/ConsumersAPI maxConsumers"],
            "name of a user or consumer": ["Node/NodeOperations/Users/UsersAPI maxNameBytes"],
            "validity of an old password": ["Node/NodeOperations/Users/UsersAPI maxKeptSeconds"],
            "registered MySQL servers": ["\(failover) maxServers", "\(failover) maxNameBytes"],
            "zone of a server": ["\(failover) maxNameBytes"],
            "maintenance": [
                "Library/LogFormat/ClusterState/FailoverPolicy maxSeconds", "Library/LogFormat/ClusterState/FailoverPolicy maxReasonBytes",
            ],
            "history": ["Library/LogFormat/ClusterState/History maxEvents", "Library/LogFormat/ClusterState/History maxBytes"],
            "restore drill reports": ["\(drill) maxNameBytes", "\(drill) maxReasonBytes", "\(drill) maxSelections", "\(drill) maxBytes"],
            "window size of a zstd-compressed binlog file": [],
            "retention holds by `restore` and `pitr`": [
                "Library/LogFormat/ClusterState/RecoveryHold maxCount", "Library/LogFormat/ClusterState/RecoveryHold lifeSeconds",
            ],
            "retention beyond its limits for a verified backup": ["\(drill) maxHoldSeconds"],
            "servers in `upstream set`": ["Node/NodeOperations/Upstream/UpstreamReplacement maxServers"],
            "URL of a MySQL server": ["Node/NodeOperations/Upstream/UpstreamReplacement maxStoredBytes"],
            "password of a MySQL server": [
                "Node/NodeOperations/Upstream/UpstreamReplacement maxPasswordBytes", "Shared/Terminal/PasswordInput maxBytes",
            ],
            "size of a segment": ["Library/LogFormat/ClusterState/ClusterSettings minSegmentSize"],
            "binlog event": [
                "Shared/MySQLClient/DumpDecoder maxEventBytes", "Common/Events/Payload/TransactionPayloadReader maxEventBytes",
                "Common/Events/MariaDB/CompressedEventReader maxEventBytes",
            ],
            "transaction": [],
            "row comparison": [
                "Library/LogFormat/ClusterState/RowRecord maxPatterns", "Library/LogFormat/ClusterState/RowRecord maxPatternBytes",
                "Library/LogFormat/ClusterState/RowRecord maxListed", "Node/NodeRows/Passes/TableFinding maxKeys",
            ],
            "JSON nesting depth": ["Common/Rows/JSONB maxDepth"],
            "levels of parentheses in `--where`": ["\(sql) maxNesting"],
            "file of `--gtid @FILE`": ["Shared/BinlogInput/Options/GTIDFile maxBytes"],
            "DDL that the tools track": ["Common/Schema/TableHistory maxBytes"],
            "file of `--schema`": ["Shared/BinlogInput/Schema/SchemaServer maxBytes"],
            "`~/.config/kingbus/ctl.yaml`": ["Jobs/ClusterSetup/Apply/ConfigurationFile maxBytes"],
            "other command-line arguments": [],
        ]
    }()

    /// The value of a constant, as the reference writes it.
    ///
    /// - Parameter constant: the path of its file in `Sources`, and its name. It may be private, or in a program.
    private static func shown(_ constant: String) throws -> String {
        let parts = constant.split(separator: " ").map(String.init)
        let lines = try read("Sources/\(parts[0]).swift").split(separator: "\n")
        let definition = try #require(
            lines.first { $0.contains("static let \(parts[1]) =") || $0.contains("static let \(parts[1]):") }, "there is no \(constant)")
        let value = try #require(definition.split(separator: "=").last)
        let numbers = value.matches(of: /[0-9_]+/).compactMap { Int($0.output.replacing("_", with: "")) }
        var number = try #require(numbers.first)
        if numbers.count == 2 { number = value.contains("<<") ? number << numbers[1] : number * numbers[1] }
        if parts[1].hasSuffix("Timeout") { return "\(number) seconds" }
        if parts[1].hasSuffix("Seconds") { return number < 3600 ? "\(number / 60) minutes" : "\(number / 86_400) days" }
        guard parts[1].hasSuffix("Bytes") || parts[1].hasSuffix("Size") else { return "\(number)" }
        for (shift, unit) in [(30, "GiB"), (20, "MiB"), (10, "KiB")] where number.isMultiple(of: 1 << shift) {
            return "\(number >> shift) \(unit)"
        }
        return "\(number) bytes"
    }

    @Test func `the reference has every limit with its value`() throws {
        let page = try Self.read("docs/reference/limits.md")
        var found: [String: String] = [:]
        for line in page.split(separator: "\n") where line.hasPrefix("| ") {
            let cells = line.split(separator: "|").map { $0.trimmingCharacters(in: .whitespaces) }
            found[cells[0]] = cells[1]
        }
        found["what"] = nil
        #expect(Set(found.keys) == Set(Self.rows.keys))
        for (row, constants) in Self.rows {
            let limit = found[row] ?? ""
            for constant in constants {
                let value = try Self.shown(constant)
                // The value must not match inside a longer number, such as 1000 in 10000.
                #expect(" \(limit) ".contains(try Regex("[^0-9]\(value)[^0-9]")), "\(row): \(constant) is \(value), and not \(limit)")
            }
        }
    }

    // MARK: - The MySQL port

    @Test func `a packet that is too large is refused, and the connection takes the next command`() throws {
        let client = try PortClient(try PortClient.service(try LogFixture()))
        #expect(client.logIn())
        // What follows the first byte of a ping is ignored.
        let largest = ClientCommand.ping.encoded() + [UInt8](repeating: 0, count: ReplicaConnection.maxCommandBytes - 1)
        #expect(client.ask(largest, sequence: 0)?.last?.bytes.first == OKPacket.header)
        let refusal = try #require(client.ask(largest + [0], sequence: 0))
        // A command of this size has two packets.
        #expect(refusal.map(\.sequence) == [2])
        let packet = refusal[0].bytes
        let error = try ErrorPacket(decoding: packet.span.bytes)
        #expect(error.code == .packetTooLarge && error.message.contains("\(ReplicaConnection.maxCommandBytes)"), "\(error)")
        #expect(client.ask(.ping)?.map(\.sequence) == [1])
        client.close()
    }

    @Test func `the prepared statements of a connection are limited in number and size`() throws {
        func refusal(_ statements: inout PreparedStatements, _ text: String) -> String? {
            do throws(SQLError) {
                _ = try statements.prepare(Array(text.utf8), version: 90704)
                return nil
            } catch { return "\(error)" }
        }
        var many = PreparedStatements()
        for _ in 0..<PreparedStatements.maxCount { #expect(refusal(&many, "SELECT 1") == nil) }
        #expect(refusal(&many, "SELECT 1")?.contains("max_prepared_stmt_count statements (current value: 1000)") == true)
        many.close(1)
        #expect(refusal(&many, "SELECT 1") == nil)

        var large = PreparedStatements()
        let text = "SELECT '" + String(repeating: "x", count: PreparedStatements.maxTextBytes / 2 - 9) + "'"
        for _ in 0..<2 { #expect(refusal(&large, text) == nil) }
        #expect(refusal(&large, "SELECT 1")?.contains("would exceed \(PreparedStatements.maxTextBytes) bytes") == true)
    }

    // MARK: - The admin port

    @Test(arguments: [
        (1, AdminLimits.maxHeadBytes - 1000, 200), (1, AdminLimits.maxHeadBytes, 431), (AdminLimits.maxHeaders - 10, 1, 200),
        (AdminLimits.maxHeaders + 1, 1, 431),
    ])
    func `a request whose head is too large gets an answer that says so`(count: Int, bytes: Int, status: Int) async throws {
        try await AdminFixture().server().whileRunning { bound in
            let client = TestClient(host: bound.host, port: Int(bound.port), configuration: .init())
            client.connect()
            var request = TestClient.Request("/v1/status", method: .get, authority: "\(bound)")
            for _ in 0..<count { request.head.headerFields.append(.init(name: .accept, value: String(repeating: "x", count: bytes))) }
            let response = try await client.execute(request)
            let text = response.body.map { String(buffer: $0) } ?? ""
            #expect(response.status.code == status, "\(text)")
            #expect(
                text.contains("head_too_large") == (status == 431) && (status == 200 || text.contains("\(AdminLimits.maxHeadBytes) bytes")))
            try await client.shutdown()
        }
    }

    @Test func `the path of a change is limited, because followers pass it on`() async throws {
        let fixture = AdminFixture()
        let start = "/v1/users/"
        let longest = start + String(repeating: "n", count: AdminLimits.maxPathBytes - start.count)
        #expect(try await fixture.change(.delete, longest).status == 200)
        #expect(try await fixture.change(.delete, longest + "n").failure == "414 path_too_long: the path is longer than 4096 bytes")
        let change = ForwardedChange(method: .delete, path: longest, body: .init(), origin: ChangeOrigin(request: longest))
        #expect(try ForwardedChange(decoding: change.encoded()) == change)
    }

    // MARK: - The cluster

    private let sealer = Sealer(key: [UInt8](repeating: 7, count: Sealer.keyBytes))

    private func refusal(_ body: () throws(AdminError) -> Void) -> String? {
        do throws(AdminError) {
            try body()
            return nil
        } catch { return "\(error.code): \(error.message)" }
    }

    @Test func `a member is added only if there are few, and others may change`() {
        func cluster(_ count: Int) -> Membership { Membership(members: (1...count).map { ClusterFixture.member("n\($0)") }) }
        let most = Membership.maxMembers
        #expect(refusal { () throws(AdminError) in try cluster(most - 1).checkGrowth(to: cluster(most)) } == nil)
        let refused = refusal { () throws(AdminError) in try cluster(most).checkGrowth(to: cluster(most + 1)) }
        #expect(refused == "too_many_members: the cluster already has 9 members, and the maximum is 9")
        // An older release may have let the cluster grow beyond the limit.
        let size = most + 3
        for next in [cluster(size), cluster(size - 1), nil] {
            #expect(refusal { () throws(AdminError) in try cluster(size).checkGrowth(to: next) } == nil)
        }
    }

    @Test func `users and consumers are limited in number`() throws {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        for number in 0..<ClusterSettings.maxConsumers {
            try settings.addConsumer(ConsumerAddition(name: "c\(number)"), neededIndex: 1)
        }
        let refused = refusal { () throws(AdminError) in try settings.addConsumer(ConsumerAddition(name: "more"), neededIndex: 1) }
        #expect(refused == "too_many_consumers: the limit of 1000 consumers has been reached")
        try settings.addConsumer(ConsumerAddition(name: "c0", expandCompressed: true), neededIndex: 2)
        #expect(settings.consumers[0].expandCompressed && settings.consumers[0].neededIndex == 1)

        let verifier = PasswordVerifier(SecretBytes("secret".utf8))
        settings.users = (0..<ClusterSettings.maxUsers - 1).map { .init(name: "u\($0)", sealedVerifier: []) }
        try settings.addUser("last", verifier, sealer)
        let error = #expect(throws: AdminError.self) { try settings.addUser("more", verifier, sealer) }
        #expect(error?.code == "too_many_users" && error?.message.contains("1000") == true)
    }

    @Test func `the upstream's servers are limited in number, and their URLs and password in length`() {
        func refusal(_ urls: [String], _ password: String = "secret") -> String? {
            self.refusal { () throws(AdminError) in _ = try UpstreamReplacement(by: urls, password: password, version: nil, sealer: sealer)
            }
        }
        let most = UpstreamReplacement.maxServers
        let urls = (0...most).map { "mysql://repl@db\($0)" }
        #expect(refusal(Array(urls.dropLast())) == nil)
        #expect(refusal(urls) == "bad_request: urls has 33 servers; the maximum is 32")
        let start = "mysql://repl@db1:3306?ssl-ca="
        let longest = start + String(repeating: "a", count: MySQLURL.maxStoredBytes - start.count)
        #expect(refusal([longest]) == nil)
        #expect(refusal([longest + "a"]) == "bad_request: invalid URL: a MySQL URL must not exceed 8192 bytes")
        let password = String(repeating: "p", count: Sealer.maxPasswordBytes)
        #expect(refusal([urls[0]], password) == nil)
        #expect(refusal([urls[0]], password + "p") == "bad_request: the password is longer than 4096 bytes")
    }
}
