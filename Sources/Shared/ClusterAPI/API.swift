/// Every route of a node's HTTP API. The node serves these values and clients call them, so both agree on paths and types.
///
///     let servers = try await client.call(API.servers).servers
///     try await client.request(API.adoptServer("db2"))
///
/// A new route gets a method in the protocol of its group, such as `MembersBackend`, which the group's type in `NodeOperations` or
/// `NodeStatus` and the tests' `AdminFixture` implement. A new field of a response is optional, because nodes of the previous release do
/// not send it.
package enum API {
    // MARK: The node

    package static let page: Route<NoParameters, WebPage> = .init(.get, "/")
    package static let health: Route<NoParameters, PlainText> = .init(.get, "/healthz")
    package static let readiness: Route<NoParameters, PlainText> = .init(.get, "/readyz")
    package static let metrics: Route<NoParameters, PlainText> = .init(.get, "/metrics")
    package static let openAPI: Route<NoParameters, AnyJSONObject> = .init(.get, "/v1/openapi.json")

    // MARK: The cluster

    package static let status: Route<NoParameters, StatusAnswer> = .init(.get, "/v1/status")
    package static let replicas: Route<NoParameters, ReplicasAnswer> = .init(.get, "/v1/replicas")
    package static let samples: Route<NoParameters, SamplesAnswer> = .init(.get, "/v1/samples")
    package static let history: Route<NoParameters, HistoryAnswer> = .init(.get, "/v1/history")
    package static let cluster: Route<NoParameters, ClusterAnswer> = .init(.get, "/v1/cluster")
    package static let nameCluster: Route<ClusterNaming, ClusterAnswer> = .init(.put, "/v1/cluster")
    package static let members: Route<NoParameters, MembersAnswer> = .init(.get, "/v1/members")
    package static let addMember: Route<MemberAddition, MembersAnswer> = .init(.post, "/v1/members")
    package static let removeMember: ItemRoute<NoParameters, MembersAnswer> = .init(.delete, "/v1/members/{name}")
    package static let promoteMember: ItemRoute<NoParameters, MembersAnswer> = .init(.post, "/v1/members/{name}/promote")
    package static let transferLeadership: Route<LeaderTransfer, LeaderAnswer> = .init(.post, "/v1/leader/transfer")

    // MARK: The log

    package static let segments: Route<NoParameters, [SegmentAnswer]> = .init(.get, "/v1/segments")
    package static let entry: ItemRoute<NoParameters, EntryAnswer> = .init(.get, "/v1/entries/{index}")
    package static let locate: Route<NoParameters, LocateAnswer> = .init(.get, "/v1/locate")
    package static let retention: Route<NoParameters, RetentionAnswer> = .init(.get, "/v1/retention")
    package static let setRetention: Route<RetentionChange, RetentionAnswer> = .init(.put, "/v1/retention")
    package static let purge: Route<PurgeRequest, PurgeAnswer> = .init(.post, "/v1/purge")

    // MARK: Readers

    package static let consumers: Route<NoParameters, ConsumersAnswer> = .init(.get, "/v1/consumers")
    package static let addConsumer: Route<ConsumerAddition, ConsumersAnswer> = .init(.post, "/v1/consumers")
    package static let removeConsumer: ItemRoute<NoParameters, ConsumersAnswer> = .init(.delete, "/v1/consumers/{name}")
    package static let removeConsumerByBody: Route<ConsumerRemoval, ConsumersAnswer> = .init(.delete, "/v1/consumers")
    package static let users: Route<NoParameters, UsersAnswer> = .init(.get, "/v1/users")
    package static let addUser: Route<UserAddition, UsersAnswer> = .init(.post, "/v1/users")
    package static let changePassword: Route<PasswordChange, UsersAnswer> = .init(.put, "/v1/users")
    package static let setDefinitions: ItemRoute<DefinitionsChange, UsersAnswer> = .init(.put, "/v1/users/{name}/definitions")
    package static let removeUser: ItemRoute<NoParameters, UsersAnswer> = .init(.delete, "/v1/users/{name}")
    package static let removeUserByBody: Route<UserRemoval, UsersAnswer> = .init(.delete, "/v1/users")

    // MARK: TLS and passwords

    package static let token: Route<NoParameters, TokenAnswer> = .init(.get, "/v1/token")
    package static let setEncryption: Route<EncryptionChange, EncryptionAnswer> = .init(.put, "/v1/encryption")
    package static let setTLS: Route<TLSChange, TLSAnswer> = .init(.put, "/v1/tls")
    package static let comparePassword: Route<PasswordQuestion, PasswordAnswer> = .init(.post, "/v1/passwords/compare")
    package static let changeServerPassword: Route<ServerPasswordChange, RotationAnswer> = .init(.post, "/v1/passwords/servers")
    package static let changeReplicaPassword: Route<NoParameters, RotationAnswer> = .init(.post, "/v1/passwords/replicas")

    // MARK: The upstream

    package static let upstream: Route<NoParameters, UpstreamAnswer> = .init(.get, "/v1/upstream")
    package static let setUpstream: Route<UpstreamChange, UpstreamAnswer> = .init(.put, "/v1/upstream")
    package static let switchUpstream: Route<UpstreamSwitch, UpstreamAnswer> = .init(.post, "/v1/upstream/switch")
    package static let startUpstream: Route<NoParameters, UpstreamAnswer> = .init(.post, "/v1/upstream/start")
    package static let stopUpstream: Route<NoParameters, UpstreamAnswer> = .init(.post, "/v1/upstream/stop")
    package static let setAcknowledging: Route<AcknowledgeChange, UpstreamAnswer> = .init(.put, "/v1/upstream/acknowledge")
    package static let skipTransactions: Route<UpstreamSkip, UpstreamAnswer> = .init(.post, "/v1/upstream/skip")

    // MARK: MySQL servers

    package static let servers: Route<NoParameters, ServersAnswer> = .init(.get, "/v1/servers")
    package static let addServer: Route<ServerAddition, ServersAnswer> = .init(.post, "/v1/servers")
    package static let removeServer: ItemRoute<NoParameters, ServersAnswer> = .init(.delete, "/v1/servers/{name}")
    package static let removeServerByBody: Route<ServerRemoval, ServersAnswer> = .init(.delete, "/v1/servers")
    package static let prepareServer: ItemRoute<ServerPreparation, HandoverAnswer> = .init(.post, "/v1/servers/{name}/prepare")
    package static let leaveServer: ItemRoute<ServerLeaving, HandoverAnswer> = .init(.post, "/v1/servers/{name}/leave")
    package static let rejoinServer: ItemRoute<ServerAcceptance, ServersAnswer> = .init(.post, "/v1/servers/{name}/rejoin")
    package static let trimServer: ItemRoute<BinlogContent, TrimAnswer> = .init(.post, "/v1/servers/{name}/trim")
    package static let adoptServer: ItemRoute<NoParameters, FailoverAnswer> = .init(.post, "/v1/servers/{name}/adopt")
    package static let errant: ItemRoute<NoParameters, ErrantAnswer> = .init(.get, "/v1/servers/{name}/errant")
    package static let coverErrant: ItemRoute<CoverRequest, CoverAnswer> = .init(.post, "/v1/servers/{name}/errant")
    package static let primaryCheck: ItemRoute<NoParameters, PlainText> = .init(.get, "/v1/servers/{name}/primary")
    package static let replicaCheck: ItemRoute<NoParameters, PlainText> = .init(.get, "/v1/servers/{name}/replica")

    // MARK: Regions

    package static let setRegions: Route<RegionSettings, RegionSettings> = .init(.put, "/v1/regions")
    package static let recover: Route<RecoveryRequest, RecoveryAnswer> = .init(.post, "/v1/recovery")

    // MARK: The comparison of rows

    package static let rows: Route<NoParameters, RowsAnswer> = .init(.get, "/v1/rows")
    package static let setRowSettings: Route<RowSettings, RowSettings> = .init(.put, "/v1/rows")
    package static let requestRowPass: Route<NoParameters, RequestedPass> = .init(.post, "/v1/rows/pass")

    // MARK: Failover

    package static let primary: Route<NoParameters, PrimaryAnswer> = .init(.get, "/v1/primary")
    package static let routing: Route<NoParameters, RoutingAnswer> = .init(.get, "/v1/routing")
    package static let setProxyAccount: Route<ProxyAccountChange, ProxyAccountAnswer> = .init(.put, "/v1/routing/account")
    package static let changePrimary: Route<FailoverRequest, FailoverAnswer> = .init(.post, "/v1/failover")
    package static let setFailover: Route<FailoverChange, ServersAnswer> = .init(.put, "/v1/failover")
    package static let failoverSettings: Route<NoParameters, FailoverSettingsAnswer> = .init(.get, "/v1/failover/settings")
    package static let setFailoverSettings: Route<FailoverSettingsChange, FailoverSettingsAnswer> = .init(.put, "/v1/failover/settings")
    package static let testHook: Route<HookTestRequest, HookTestAnswer> = .init(.post, "/v1/failover/hook")
    package static let maintenance: Route<NoParameters, MaintenanceListAnswer> = .init(.get, "/v1/maintenance")
    package static let beginMaintenance: Route<MaintenanceRequest, MaintenanceListAnswer> = .init(.put, "/v1/maintenance")
    package static let endMaintenance: Route<MaintenanceEnd, MaintenanceListAnswer> = .init(.delete, "/v1/maintenance")
    package static let beginBypass: Route<BypassRequest, BypassAnswer> = .init(.post, "/v1/bypass")
    package static let endBypass: Route<NoParameters, BypassAnswer> = .init(.delete, "/v1/bypass")

    // MARK: The archive and drills

    package static let archive: Route<NoParameters, ArchiveAnswer> = .init(.get, "/v1/archive")
    package static let setArchive: Route<ArchiveChange, ArchiveAnswer> = .init(.put, "/v1/archive")
    package static let turnArchiveOff: Route<NoParameters, ArchiveAnswer> = .init(.delete, "/v1/archive")
    package static let resumeArchive: Route<ArchiveResumption, ArchiveAnswer> = .init(.post, "/v1/archive/resume")
    package static let purgeArchive: Route<ArchivePurgeRequest, PurgeAnswer> = .init(.post, "/v1/archive/purge")
    package static let verifyArchive: Route<NoParameters, ArchiveAnswer> = .init(.post, "/v1/archive/verify")
    package static let acceptArchiveHole: Route<ArchiveAcceptance, ArchiveAnswer> = .init(.post, "/v1/archive/accept")
    package static let drill: Route<NoParameters, DrillAnswer> = .init(.get, "/v1/drill")
    package static let recordDrill: Route<DrillReport, DrillAnswer> = .init(.put, "/v1/drill")
    package static let forgetDrills: Route<NoParameters, DrillAnswer> = .init(.delete, "/v1/drill")
    package static let forgetSelection: ItemRoute<NoParameters, DrillAnswer> = .init(.delete, "/v1/drill/{name}")
    package static let holdLog: Route<HoldRequest, HoldAnswer> = .init(.put, "/v1/holds")
    package static let endHold: ItemRoute<NoParameters, HoldAnswer> = .init(.delete, "/v1/holds/{name}")

    // MARK: Routes with a query

    /// The segments with the differences between their GTID sets.
    package static var briefSegments: Route<NoParameters, [SegmentAnswer]> { segments.adding("brief", "true") }

    /// - Parameter limit: how many of the newest events are wanted; nil for all.
    package static func history(limit: UInt64?) -> Route<NoParameters, HistoryAnswer> { history.adding("limit", limit?.description) }

    /// The node waits up to 30 seconds for a primary with a higher epoch.
    package static func primary(after epoch: UInt64) -> Route<NoParameters, PrimaryAnswer> { primary.adding("after", epoch.description) }

    /// The node waits up to ``RoutingAnswer/maxWait`` for an answer with another tag.
    package static func routing(_ query: RoutingQuery) -> Route<NoParameters, RoutingAnswer> {
        let sender = query.sender
        return routing.adding("after", query.after).adding("epoch", query.epoch.description).adding("index", query.index.description)
            .adding("proxy", sender?.name).adding("run", sender?.run.description).adding("sequence", sender?.sequence.description)
            .adding("stopping", sender?.isStopping == true ? "true" : nil).adding("drained", query.drained?.description)
            .adding("refusals", sender?.refusals?.map { "\($0.key):\($0.value)" }.sorted().joined(separator: ","))
            .adding(header: RoutingQuery.generationHeader, query.generation)
    }
}
