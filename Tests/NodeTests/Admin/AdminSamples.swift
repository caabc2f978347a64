import ClusterAPI
import LogFormat

@testable import NodeOperations

/// Answers with a value in every field, unless a test needs null.
enum AdminSamples {
    static let upstream = UpstreamAnswer(
        urls: ["mysql://repl@db1:3306"], version: 3, started: true, hasPassword: true, state: .running, reason: nil)

    static let segments = {
        var segment = SegmentAnswer(
            firstIndex: 1, path: "segments/00000000000000000001.binlog", bytes: 4096, gtidSetBefore: "", beganAt: "2026-01-31T10:20:30Z")
        segment.gtidSetAdded = ""
        return [segment]
    }()

    static let purge = PurgeAnswer(
        dryRun: true, segments: 2, bytes: 8192, firstIndex: 21, purgedGTIDSet: "u:1-3",
        heldBy: [PurgeHold(kind: .consumer, name: "cdc", bytes: 4096)],
        exceeded: [PurgeHold(kind: .reader, name: "n1", bytes: 1 << 40)])

    static let servers = {
        var answer = plainServers
        (answer.next, answer.settings, answer.maintenance) = ("db2", failoverSettings, maintenance.maintenance)
        (answer.failoverSeconds, answer.commitDelaySeconds) = (0.6, 0.02)
        (answer.servers[0].zone, answer.servers[0].isCandidate) = ("east", false)
        answer.servers[0].url = "mysql://k@db1:3306"
        answer.servers[0].replicationTLS = "verify-ca"
        (answer.servers[0].isSuspect, answer.servers[0].isChosen) = (true, true)
        answer.servers[0].rowFindings = ["shop.orders: 3 rows are missing"]
        answer.servers[0].issuer = "any:AQID"
        (answer.servers[0].problemCodes, answer.moveTo) = (["advice"], "db3")
        (answer.servers[0].rows, answer.compareRows) = (ServerRows(state: .equal), RowSettings(RowRecord.Policy()))
        return answer
    }()

    static let rows = {
        var answer = RowsAnswer()
        answer.pass = RowPassStatus(started: "2026-01-31T10:20:30Z", percent: 41)
        answer.servers = [RowFindings(name: "db2", rows: ServerRows(state: .differs))]
        answer.servers[0].differences = [TableDifference(table: "a.b", summary: "1 row is missing", rows: 1, keys: ["missing (id=3)"])]
        return answer
    }()

    static let failoverSettings = FailoverSettingsAnswer(FailoverPolicy())

    static let maintenance = {
        var answer = MaintenanceListAnswer(maintenance: [
            MaintenanceStatus(
                server: nil, since: "2026-01-31T10:20:30Z", until: "2026-01-31T10:21:30Z", secondsLeft: 9, reason: "r", by: "ann")
        ])
        answer.note = "n"
        return answer
    }()

    static let history = HistoryAnswer(
        events: (1...3).map {
            HistoryEventAnswer(
                number: $0, time: "2026-01-31T10:20:30Z", kind: .init(rawValue: "closed"), message: "m", cause: .loss, epoch: 2)
        })

    private static let plainServers = ServersAnswer(
        servers: [
            ServerStatus(
                name: "db1", address: "db1:3306", serverUUID: "u1", role: .primary, standing: .member, priority: 100, version: "9.7.4",
                readOnly: false, lagSeconds: nil, missingGTIDSet: "", surplusGTIDSet: nil, reachedBy: ["n1", "n2"], problems: ["p"])
        ], primary: primary, automatic: true, waitsFor: nil)

    static let primary = {
        var primary = PrimaryAnswer(server: "db1", address: "db1:3306", epoch: 4, step: .open)
        primary.cluster = "c1"
        return primary
    }()

    static let retention = RetentionAnswer(retainBytes: 4096, retainAge: nil)

    static let consumers = {
        var consumer = ConsumerStatus(
            name: "cdc", state: .held, connected: true, holdBytes: 77, neededIndex: 21, behindBytes: 4096, expandCompressed: false)
        consumer.lagTransactions = 3
        return ConsumersAnswer(consumers: [consumer])
    }()

    static let users = {
        var answer = UsersAnswer(users: [
            UserStatus(name: "repl", oldPasswordUntil: "2026-01-31T10:20:30Z", replicas: 2),
            UserStatus(name: "cdc", oldPasswordUntil: nil, replicas: 0),
        ])
        (answer.users[0].definitions, answer.users[1].definitions, answer.warning) = (false, true, "w")
        (answer.serverUser, answer.refusesReaders) = (answer.users[0], false)
        return answer
    }()

    static let members = MembersAnswer(members: status.members, featureLevel: 1)

    private static let located = LocatedTransaction(
        gtid: "3e11fa47-71ca-11e1-9e33-c80aa9429562:24", time: "2026-11-21T08:00:00.250000Z", microseconds: 1_795_248_000_250_000,
        file: "binlog.000003", position: 4711, serverID: 1, summary: "DROP TABLE shop.orders")
    static let cut = {
        var located = AdminSamples.located
        located.effect = .removal
        var cut = LocateAnswer(
            transaction: located, previous: located, gtidSetBefore: "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-23", purgedGTIDSet: "")
        (cut.earlier, cut.later, cut.searchedFrom) = ([located], [located], located)
        cut.searchedSegments = 8
        return cut
    }()

    static let entry = EntryAnswer(
        EntryHeader(
            kind: .noop, term: 3, index: 42, epoch: 0, file: [], position: 0, commitIndex: 41, payloadLength: 0, payloadChecksum: 7,
            chain: Chain(low: 0x0123_4567_89ab_cdef, high: 0xff)))

    private static let upstreamStatus = {
        var status = UpstreamStatusAnswer(
            state: .running, host: "db1", port: 3306, reason: nil, semiSync: true, missingGTIDSet: "", errantGTIDSet: "", lagBytes: 0,
            lagSeconds: 0)
        (status.serverID, status.serverUUID) = (3, "u3")
        return status
    }()

    static let archive = {
        var answer = ArchiveAnswer(state: .writing)
        (answer.url, answer.whenFull) = ("file:///a", .wait)
        answer.nodes = [ArchiveAccess(name: "n1", reachesStore: true, reason: nil)]
        (answer.lostGTIDSet, answer.publicKeys, answer.accessKeyID, answer.expiry) = ("", [], "k", "e")
        answer.repairedSegments = 1
        (answer.checkAgeSeconds, answer.checkRate, answer.readTime, answer.deletionDenied) = (1, 2, "t", false)
        answer.noEncryption = true
        (answer.holes, answer.alerts) = ([ArchiveHoleAnswer(firstIndex: 3, gtidSet: nil, reason: "r", accepted: true)], [])
        return answer
    }()

    static let status = {
        var answer = plainStatus
        answer.maintenance = []
        (answer.warnings, answer.members[0].zone) = (["w"], "east")
        (answer.clusterName, answer.upstream.listens) = ("shop", true)
        answer.generation = "1799402285-3fa9c1d27b00e412"
        answer.archive = archive
        answer.drill = AdminFixture().drillAnswer()
        answer.replicas[0].name = "db2"
        answer.replicas[0].bounded = true
        answer.proxies = [ProxyStatus(name: "app1:6446", epoch: 4, silentSeconds: 1, following: true)]
        answer.encryption = EncryptionAnswer(EncryptionSettings(), remainingBytes: 4096)
        answer.tls = TLSAnswer(TLSSettings(), sharedCertificate: true)
        answer.regions = RegionsAnswer(RegionSamples.regions, voting: "east", lossSeconds: 0.1)
        answer.tls?.optional = true
        answer.tls?.users = ["cdc"]
        var triage = Triage()
        (triage.commits, triage.symptom) = (.stopped, AlertAnswer(code: "s", subject: "db1", message: "m", hint: "h"))
        (triage.symptom!.variant, answer.alerts[0].variant) = ("expired", "consequence")
        (triage.causes, triage.consequences) = ([TriageCause(code: "c", messages: ["m"], hint: "h")], ["d"])
        answer.triage = triage
        answer.goneReplicas = [GoneReplica(plainStatus.replicas[0], lastSeen: "2026-01-31T10:20:30Z")]
        return answer
    }()

    private static let plainStatus = StatusAnswer(
        version: "1.0", featureLevel: 1, clusterID: "c1", node: "n1", leader: nil, term: 3, commitIndex: 42, appliedIndex: 41, serverID: 1,
        serverUUID: "u1", executedGTIDSet: "u:1-5", purgedGTIDSet: "",
        alerts: [AlertAnswer(code: "disk", subject: "n1", message: "m", hint: "h")],
        members: [
            MemberStatus(
                name: "n1", role: .leader, reachable: true, matchIndex: 42, appliedIndex: nil, peer: "127.0.0.1:7707",
                mysql: "127.0.0.1:3307", admin: "127.0.0.1:8707", diskFreeBytes: 1, version: "1.0", featureLevel: nil)
        ],
        upstream: upstreamStatus,
        replicas: [
            ReplicaStatus(
                id: 7, node: "n1", user: "repl", address: "127.0.0.1:5000", serverID: 2, serverUUID: "u2", state: .waiting, sentGTID: nil,
                lagTransactions: 0, lagSeconds: 0.5, since: "2026-01-31T10:20:30Z")
        ],
        refused: [
            RefusedReader(
                node: "n2", user: "repl", address: "10.0.0.9", host: "db7", serverID: 7, serverUUID: nil, first: "2026-01-31T10:20:30Z",
                last: "2026-01-31T10:20:40Z", count: 2, code: 1236, reason: "r")
        ])
}
