import ClusterAPI
import Common
import HTTPTypes

/// The operations of the node that the API offers. `Node` carries them out.
///
/// The API may call them from any thread, and several at once. The client sees the answers, so they must contain no secrets. Changes answer
/// once they are committed, and succeed if there is nothing to change.
package protocol AdminBackend: Sendable {
    /// Passes a change on to the leader.
    ///
    /// - Returns: the leader's answer; nil if this node has to carry the change out itself.
    func forward(_ change: ForwardedChange) async throws(AdminError) -> AdminAnswer?

    /// Whether the node leads or knows a leader. If not, what it knows about the cluster may be out of date.
    var hasLeader: Bool { get }
    /// Why the node cannot serve replicas now; nil if it can. Probes ask often, so this must not wait.
    func reasonNotReady() -> String?
    func writeMetrics(_ metrics: inout MetricsWriter)

    func statusAnswer() async -> StatusAnswer
    func replicasAnswer() async -> ReplicasAnswer
    /// - Parameter time: seconds since 1970. Only later samples are wanted.
    func samplesAnswer(after time: UInt64) async -> SamplesAnswer
    func segmentsAnswer() async -> [SegmentAnswer]
    func entryAnswer(_ index: UInt64) async throws(AdminError) -> EntryAnswer
    /// - Parameter held: see ``AdminClient/locate(_:after:)``.
    func locate(_ target: LocateTarget, after held: GTIDSet?) async throws(AdminError) -> LocateAnswer

    func membersAnswer() async -> MembersAnswer
    func addMember(_ addition: MemberAddition) async throws(AdminError) -> MembersAnswer
    func removeMember(_ name: String) async throws(AdminError) -> MembersAnswer
    func promoteMember(_ name: String) async throws(AdminError) -> MembersAnswer
    func transferLeadership(_ transfer: LeaderTransfer) async throws(AdminError) -> LeaderAnswer

    func upstreamAnswer() async -> UpstreamAnswer
    func setUpstream(_ change: UpstreamChange) async throws(AdminError) -> UpstreamAnswer
    func switchUpstream(_ change: UpstreamSwitch) async throws(AdminError) -> UpstreamAnswer
    func startUpstream() async throws(AdminError) -> UpstreamAnswer
    func stopUpstream() async throws(AdminError) -> UpstreamAnswer
    func skipTransactions(_ skip: UpstreamSkip) async throws(AdminError) -> UpstreamAnswer

    func serversAnswer() async -> ServersAnswer
    func addServer(_ addition: ServerAddition) async throws(AdminError) -> ServersAnswer
    func removeServer(_ name: String) async throws(AdminError) -> ServersAnswer
    func rejoinServer(_ name: String) async throws(AdminError) -> ServersAnswer
    func trimServer(_ name: String, _ content: BinlogContent) async throws(AdminError) -> TrimAnswer
    func errantAnswer(of name: String) async throws(AdminError) -> ErrantAnswer
    func coverErrant(of name: String, _ request: CoverRequest) async throws(AdminError) -> CoverAnswer
    func adoptServer(_ name: String) async throws(AdminError) -> FailoverAnswer
    /// Why clients should not write to a server; nil if they should. Load balancers ask often, so this must not wait.
    func reasonNotToWrite(to name: String) -> String?
    /// Why clients should not read from a server; nil if they should. Like ``reasonNotToWrite(to:)``, this must not wait.
    ///
    /// - Parameter maxLag: in seconds; nil for any.
    func reasonNotToRead(from name: String, maxLag: UInt64?) -> String?

    /// - Parameter epoch: waits for a primary with a later one, but not longer than ``AdminLimits/maxWait``; nil answers at once.
    func primaryAnswer(after epoch: UInt64?) async -> PrimaryAnswer
    func changePrimary(_ request: FailoverRequest) async throws(AdminError) -> FailoverAnswer
    func setFailover(_ change: FailoverChange) async throws(AdminError) -> ServersAnswer

    func failoverSettingsAnswer() async -> FailoverSettingsAnswer
    func setFailoverSettings(_ change: FailoverSettingsChange) async throws(AdminError) -> FailoverSettingsAnswer
    func maintenanceAnswer() async -> MaintenanceListAnswer
    func beginMaintenance(_ request: MaintenanceRequest) async throws(AdminError) -> MaintenanceListAnswer
    func endMaintenance(_ end: MaintenanceEnd) async throws(AdminError) -> MaintenanceListAnswer
    func historyAnswer() async -> HistoryAnswer

    func retentionAnswer() async -> RetentionAnswer
    func setRetention(_ change: RetentionChange) async throws(AdminError) -> RetentionAnswer
    func purge(_ request: PurgeRequest) async throws(AdminError) -> PurgeAnswer

    func archiveAnswer() async -> ArchiveAnswer
    func setArchive(_ change: ArchiveChange) async throws(AdminError) -> ArchiveAnswer
    func turnArchiveOff() async throws(AdminError) -> ArchiveAnswer
    func resumeArchive(_ resumption: ArchiveResumption) async throws(AdminError) -> ArchiveAnswer
    func purgeArchive(_ request: ArchivePurgeRequest) async throws(AdminError) -> PurgeAnswer

    func consumersAnswer() async -> ConsumersAnswer
    func addConsumer(_ addition: ConsumerAddition) async throws(AdminError) -> ConsumersAnswer
    func removeConsumer(_ name: String) async throws(AdminError) -> ConsumersAnswer

    func usersAnswer() async -> UsersAnswer
    func addUser(_ addition: UserAddition) async throws(AdminError) -> UsersAnswer
    func changePassword(_ change: PasswordChange) async throws(AdminError) -> UsersAnswer
    func setDefinitions(of name: String, _ change: DefinitionsChange) async throws(AdminError) -> UsersAnswer
    func removeUser(_ name: String) async throws(AdminError) -> UsersAnswer
}

/// Every path of the API. The types of the methods determine how bodies are read and described.
///
/// To add a path, define its bodies in `ClusterAPI/Bodies`, add a method to ``AdminBackend`` and a line here, and write the method in an extension
/// of `Node` in `Operations`.
enum AdminRoutes {
    static func all(_ node: any AdminBackend) -> [AdminRoute] {
        let description = AdminRoute(method: .get, path: "/v1/openapi.json", summary: "This description.", answer: .object) {
            (_) async throws(AdminError) in try .json(OpenAPIDocument.make(all(node)))
        }
        return [
            cluster(node), members(node), upstream(node), servers(node), failover(node), retention(node), consumers(node), users(node),
            archive(node), controls(node), probes(node), [description],
        ].flatMap(\.self)
    }

    private static func cluster(_ node: any AdminBackend) -> [AdminRoute] {
        [
            .read("/v1/status", "The state of the cluster, as this node sees it.", node.statusAnswer),
            .read("/v1/replicas", "The connected replicas.", node.replicasAnswer),
            AdminRoute(
                method: .get, path: "/v1/samples", summary: "The load and the lags that this node has measured in the last hour.",
                query: [.init(name: "after", summary: "Only samples after this time, in seconds since 1970.", type: "integer")],
                answer: .json(SamplesAnswer.self)
            ) { (request) async throws(AdminError) in
                guard let time = UInt64(request.query["after"] ?? "0") else {
                    throw .badRequest("\"after\" is not a time: whole seconds since 1970")
                }
                return try .json(await node.samplesAnswer(after: time))
            },
            .read("/v1/segments", "The files of this node's log, the oldest first.", node.segmentsAnswer),
            locate(node),
            AdminRoute(
                method: .get, path: "/v1/entries/{index}", summary: "A committed entry of this node's log, without its events.",
                answer: .json(EntryAnswer.self)
            ) { (request) async throws(AdminError) in
                guard let index = UInt64(request["index"]) else { throw .badRequest("an entry's index is a whole number, not negative") }
                return try .json(try await node.entryAnswer(index))
            },
        ]
    }

    private static func members(_ node: any AdminBackend) -> [AdminRoute] {
        [
            .read("/v1/members", "The cluster's members.", node.membersAnswer),
            .change(
                .post, "/v1/members", "Adds a node that has an empty data directory. It votes once its log is complete.",
                body: node.addMember),
            .change(.delete, "/v1/members/{name}", "Removes a member from the cluster.", name: node.removeMember),
            .change(.post, "/v1/members/{name}/promote", "Makes a learner whose log is complete a voter.", name: node.promoteMember),
            .change(
                .post, "/v1/leader/transfer",
                "Makes another member the leader: the one that is named, or the one with the most complete log.",
                body: node.transferLeadership),
        ]
    }

    private static func upstream(_ node: any AdminBackend) -> [AdminRoute] {
        [
            .read("/v1/upstream", "The servers that the binlog is read from.", node.upstreamAnswer),
            .change(
                .put, "/v1/upstream",
                "Sets the servers that the binlog is read from. If one is in use and no new one can be, this needs force.",
                body: node.setUpstream),
            .change(
                .post, "/v1/upstream/switch",
                "Reads from another server. If its transactions differ from the log's, this needs force.", body: node.switchUpstream),
            .change(.post, "/v1/upstream/start", "Starts reading from the upstream.", node.startUpstream),
            .change(.post, "/v1/upstream/stop", "Stops reading from the upstream.", node.stopUpstream),
            .change(
                .post, "/v1/upstream/skip", "Continues without transactions that the upstream has purged.", body: node.skipTransactions),
        ]
    }

    private static func retention(_ node: any AdminBackend) -> [AdminRoute] {
        [
            .read("/v1/retention", "How much of the log is kept, for how long, and the size of its files.", node.retentionAnswer),
            .change(
                .put, "/v1/retention", "Sets how much of the log is kept, for how long, or the size of its files.", body: node.setRetention),
            .change(.post, "/v1/purge", "Purges the oldest segments on all nodes, or answers which it would purge.", body: node.purge),
        ]
    }

    private static func consumers(_ node: any AdminBackend) -> [AdminRoute] {
        [
            .read("/v1/consumers", "The readers for which the log is kept while they are disconnected.", node.consumersAnswer),
            .change(.post, "/v1/consumers", "Keeps the log for a reader, or changes how much of it.", body: node.addConsumer),
            .change(
                .delete, "/v1/consumers", "Stops keeping the log for a reader.",
                body: { (removal: ConsumerRemoval) async throws(AdminError) in try await node.removeConsumer(removal.name) }),
            .change(.delete, "/v1/consumers/{name}", "Stops keeping the log for a reader.", name: node.removeConsumer),
        ]
    }

    private static func users(_ node: any AdminBackend) -> [AdminRoute] {
        [
            .read("/v1/users", "The users of the MySQL port.", node.usersAnswer),
            .change(.post, "/v1/users", "Adds a user of the MySQL port.", body: node.addUser),
            .change(
                .put, "/v1/users", "Changes a user's password. The old one can be kept for some time. Connections stay open.",
                body: node.changePassword),
            .change(
                .delete, "/v1/users", "Removes a user. Its connections stay open.",
                body: { (removal: UserRemoval) async throws(AdminError) in try await node.removeUser(removal.name) }),
            .change(.delete, "/v1/users/{name}", "Removes a user. Its connections stay open.", name: node.removeUser),
            AdminRoute(
                method: .put, path: "/v1/users/{name}/definitions",
                summary: "Decides whether nodes pass a user's questions about the definitions of tables to the upstream.",
                body: DefinitionsChange.self, answer: .json(UsersAnswer.self)
            ) { (request) async throws(AdminError) in
                let change = try JSONBody.decode(DefinitionsChange.self, from: request.body)
                return try .json(try await node.setDefinitions(of: request["name"], change))
            },
        ]
    }

    private static func probes(_ node: any AdminBackend) -> [AdminRoute] {
        [
            AdminRoute(method: .get, path: "/", summary: "A page that shows the cluster live. It needs no token.", answer: .page) {
                (_) async throws(AdminError) in LivePage.answer
            },
            AdminRoute(method: .get, path: "/metrics", summary: "Measurements in Prometheus's text format.", answer: .text) {
                (_) async throws(AdminError) in
                var metrics = MetricsWriter()
                node.writeMetrics(&metrics)
                return .text(metrics.text, contentType: MetricsWriter.contentType)
            },
            AdminRoute(method: .get, path: "/healthz", summary: "Answers 200 while the process serves requests.", answer: .text) {
                (_) async throws(AdminError) in .text("ok\n")
            },
            AdminRoute(
                method: .get, path: "/readyz", summary: "Answers 200 if the node can serve replicas, otherwise 503 with the reason.",
                answer: .text
            ) { (_) async throws(AdminError) in
                if let reason = node.reasonNotReady() {
                    throw AdminError(.serviceUnavailable, code: "not_ready", message: reason, hint: "GET /v1/status says more")
                }
                return .text("ok\n")
            },
        ]
    }
}
