import ClusterAPI
import Common
import Foundation
import Hummingbird
import HummingbirdTesting
import Logging
import NIOCore
import NodeArchive
import Synchronization

@testable import NodeAdmin
@testable import NodeBase
@testable import NodeOperations

/// A made-up node for tests of the admin server. It records the changes that it is asked for.
final class AdminFixture: LeaderBackend, StatusBackend, LogBackend, MembersBackend, UpstreamBackend, RetentionBackend, ConsumersBackend,
    UsersBackend, ArchiveBackend, MetricsBackend, ProbesBackend, ClusterBackend
{
    private let changes = Mutex<[String]>([])
    private let asked = Mutex<[ChangeOrigin]>([])
    private let obstacle = Mutex<String?>(nil)

    /// In a struct, because a closure alone in a generic type is wrapped again by each access.
    private struct Leader {
        var answer: @Sendable (ForwardedChange) throws(AdminError) -> AdminAnswer?
    }

    private let leader = Mutex(Leader { _ in nil })

    /// From now on, another node is the leader and answers changes.
    func follow(_ answer: @escaping @Sendable (ForwardedChange) throws(AdminError) -> AdminAnswer?) {
        leader.withLock { $0 = Leader(answer: answer) }
    }

    /// The changes that this node was asked for, in order.
    var changed: [String] { changes.withLock { $0 } }

    /// Where the changes came from, in order.
    var origins: [ChangeOrigin] { asked.withLock { $0 } }

    func note(_ change: String) {
        changes.withLock { $0.append(change) }
        if let origin = ChangeOrigin.current { asked.withLock { $0.append(origin) } }
    }

    func becomeUnready(_ reason: String) { obstacle.withLock { $0 = reason } }

    static let fullToken = AdminToken("full-secret".utf8)
    static let readToken = AdminToken("read-secret".utf8)

    // MARK: - Backends

    func forward(_ change: ForwardedChange) throws(AdminError) -> AdminAnswer? { try leader.withLock { $0 }.answer(change) }
    var hasLeader: Bool { true }
    func reasonNotReady() -> String? { obstacle.withLock { $0 } }

    func writeMetrics(_ metrics: inout MetricsWriter) {
        metrics.gauge("kingbus_commit_index", "Index of the last committed entry.", 42)
        metrics.counter("kingbus_sent_bytes_total", "Bytes sent.", labels: ["replica": "a\"b"], 7)
    }

    func statusAnswer() -> StatusAnswer { AdminSamples.status }
    func replicasAnswer() -> ReplicasAnswer { ReplicasAnswer(replicas: AdminSamples.status.replicas) }
    func samplesAnswer(after time: UInt64) -> SamplesAnswer { SamplesAnswer(now: 9, samples: [LoadSample(time: time &+ 1)]) }
    func segmentsAnswer(isBrief: Bool) -> [SegmentAnswer] { isBrief ? [] : AdminSamples.segments }

    func entryAnswer(_ index: UInt64) throws(AdminError) -> EntryAnswer {
        guard index <= AdminSamples.entry.index else {
            throw AdminError(.notFound, code: .noEntry, message: "entry \(index) is not committed on this node")
        }
        return AdminSamples.entry
    }

    func locate(_ target: LocateTarget, after held: GTIDSet?, listing: LocateListing?) -> LocateAnswer {
        note("locate \(target) \(held?.description ?? "-")" + (listing.map { " \($0)" } ?? ""))
        return AdminSamples.cut
    }

    func membersAnswer() -> MembersAnswer { AdminSamples.members }

    func addMember(_ addition: MemberAddition) -> MembersAnswer {
        note("add \(addition.name) \(addition.peer)")
        return AdminSamples.members
    }

    func removeMember(_ name: String) throws(AdminError) -> MembersAnswer {
        guard name != "n9" else { throw AdminError(.notFound, code: .unknownMember, message: "the cluster has no member 'n9'") }
        note("remove \(name)")
        return AdminSamples.members
    }

    func promoteMember(_ name: String) -> MembersAnswer {
        note("promote \(name)")
        return AdminSamples.members
    }

    func transferLeadership(_ transfer: LeaderTransfer) -> LeaderAnswer {
        note("transfer to \(transfer.to ?? "anyone")")
        return LeaderAnswer(leader: transfer.to ?? "n2", term: 4)
    }

    func upstreamAnswer() -> UpstreamAnswer { AdminSamples.upstream }

    func setUpstream(_ change: UpstreamChange) throws(AdminError) -> UpstreamAnswer {
        guard change.version?.value ?? 3 == 3 else {
            throw AdminError(.conflict, code: .versionMismatch, message: "the upstream is at version 3", hint: "read it again")
        }
        note("set \(change.urls.joined(separator: " ")) \(change.password ?? "kept")\(change.force == true ? " by force" : "")")
        return AdminSamples.upstream
    }

    func switchUpstream(_ change: UpstreamSwitch) -> UpstreamAnswer {
        note("switch to \(change.url) \(change.password ?? "kept")\(change.force == true ? " by force" : "")")
        return AdminSamples.upstream
    }

    func startUpstream() -> UpstreamAnswer {
        note("start")
        return AdminSamples.upstream
    }

    func stopUpstream() -> UpstreamAnswer {
        note("stop")
        return AdminSamples.upstream
    }

    func setAcknowledging(_ change: AcknowledgeChange) -> UpstreamAnswer {
        note("acknowledge \(change.enabled)")
        return AdminSamples.upstream
    }

    func clusterAnswer() -> ClusterAnswer { ClusterAnswer(id: "c1", name: "shop") }

    func nameCluster(_ naming: ClusterNaming) -> ClusterAnswer {
        note("name \(naming.name)")
        return clusterAnswer()
    }

    func skipTransactions(_ skip: UpstreamSkip) throws(AdminError) -> UpstreamAnswer {
        note("skip \(try skip.transactions)\(skip.force == true ? " by force" : "")")
        return AdminSamples.upstream
    }

    func retentionAnswer() -> RetentionAnswer { AdminSamples.retention }

    func setRetention(_ change: RetentionChange) -> RetentionAnswer {
        func text<Amount>(_ limit: Limit<Amount>?, _ number: (Amount) -> UInt64) -> String {
            limit.map { $0.amount.map { "\(number($0))" } ?? "none" } ?? "kept"
        }
        let size = change.segmentSize.map { ", \($0.count) in a file" } ?? ""
        note("retain \(text(change.retainBytes, \.count)) bytes, \(text(change.retainAge, \.seconds)) s\(size)")
        return AdminSamples.retention
    }

    func purge(_ request: PurgeRequest) throws(AdminError) -> PurgeAnswer {
        let goal =
            switch try request.goal {
            case .gtidSet(let set): "\(set)"
            case .bytes(let count): "\(count) bytes"
            case .age(let seconds): "\(seconds) s"
            }
        note("\(request.dryRun == true ? "plan " : "")purge to \(goal)")
        return AdminSamples.purge
    }

    func archiveAnswer() -> ArchiveAnswer { AdminSamples.archive }

    func setArchive(_ change: ArchiveChange) -> ArchiveAnswer {
        let age = change.retainAge == .unlimited ? "no age limit" : "age kept"
        note("archive \(change.url ?? "kept") each \(change.interval?.seconds ?? 0) s, \(age), \(change.whenFull?.rawValue ?? "kept")")
        return AdminSamples.archive
    }

    func turnArchiveOff() -> ArchiveAnswer {
        note("archive off")
        return AdminSamples.archive
    }

    func resumeArchive(_ resumption: ArchiveResumption) -> ArchiveAnswer {
        note("resume archive\(resumption.force == true ? " by force" : "")")
        return AdminSamples.archive
    }

    func verifyArchive() -> ArchiveAnswer {
        note("verify archive")
        return AdminSamples.archive
    }

    func acceptArchiveHole(_ acceptance: ArchiveAcceptance) -> ArchiveAnswer {
        note("accept hole \(acceptance.firstIndex.value)")
        return AdminSamples.archive
    }

    func purgeArchive(_ request: ArchivePurgeRequest) throws(AdminError) -> PurgeAnswer {
        note("\(request.dryRun == true ? "plan " : "")purge of archive to \(try request.goal)")
        return AdminSamples.purge
    }

    func consumersAnswer() -> ConsumersAnswer { AdminSamples.consumers }

    func addConsumer(_ addition: ConsumerAddition) -> ConsumersAnswer {
        let bytes = addition.holdBytes.map { " \($0.count)" } ?? ""
        note("hold\(bytes) for \(addition.name)\(addition.expandCompressed == true ? ", expanded" : "")")
        return AdminSamples.consumers
    }

    func removeConsumer(_ name: String) -> ConsumersAnswer {
        note("hold no more for \(name)")
        return AdminSamples.consumers
    }

    func usersAnswer() -> UsersAnswer { AdminSamples.users }

    func addUser(_ addition: UserAddition) -> UsersAnswer {
        note("add the user \(addition.name) with \(addition.password)")
        return AdminSamples.users
    }

    func changePassword(_ change: PasswordChange) -> UsersAnswer {
        note("set \(change.name) to \(change.password)\(change.keepOld.map { ", keep the old one for \($0.seconds) s" } ?? "")")
        return AdminSamples.users
    }

    func setDefinitions(of name: String, _ change: DefinitionsChange) -> UsersAnswer {
        note("set the definitions of \(name) to \(change.enabled)")
        return AdminSamples.users
    }

    func removeUser(_ name: String) -> UsersAnswer {
        note("remove the user \(name)")
        return AdminSamples.users
    }

    // MARK: - Requests

    var routes: AdminRoutes {
        AdminRoutes(
            leader: self, status: self, log: self, members: self, upstream: self, servers: self, errant: self, balancers: self,
            failover: self, retention: self, consumers: self, users: self, archive: self, drill: self, controls: self, metrics: self,
            probes: self, cluster: self, handover: self, routing: self, access: self, rows: self, regions: self)
    }

    func server(listen: HostPort = HostPort(host: "127.0.0.1", port: 0), tokens: AdminTokens = AdminTokens()) -> AdminServer {
        AdminServer(listen: listen, tokens: tokens, routes: routes, account: { _ in .user(0) }, logger: AdminFixture.logger)
    }

    /// Sends one request to the server's router.
    func ask(
        _ method: HTTPRequest.Method, _ path: String, headers: HTTPFields = [:], body: String? = nil, tokens: AdminTokens = AdminTokens()
    ) async throws -> AdminReply {
        try await server(tokens: tokens).application().test(.router) { client in
            try await client.execute(uri: path, method: method, headers: headers, body: body.map { ByteBuffer(string: $0) }) {
                AdminReply($0)
            }
        }
    }

    /// Sends a change with the right content type.
    func change(_ method: HTTPRequest.Method, _ path: String, _ body: String? = nil) async throws -> AdminReply {
        try await ask(method, path, headers: [.contentType: "application/json"], body: body)
    }

    static var logger: Logger {
        Logger(label: "admin-test") { _ in SwiftLogNoOpLogHandler() }
    }
}

/// The server's answer.
struct AdminReply: Sendable {
    let status: Int
    let headers: HTTPFields
    let text: String

    init(_ response: TestResponse) {
        status = response.status.code
        headers = response.headers
        text = String(buffer: response.body)
    }

    func decoded<Answer: Decodable>(as type: Answer.Type) throws -> Answer {
        try JSONDecoder().decode(type, from: Data(text.utf8))
    }

    /// Status and error as `400 bad_request: …`; nil if the answer is not an error.
    var failure: String? {
        guard let error = try? decoded(as: ErrorAnswer.self).error else { return nil }
        return "\(status) \(error.code): \(error.message)"
    }
}
