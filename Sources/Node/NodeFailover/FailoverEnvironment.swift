import Common
import LogFormat
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NodeBase
import NodeConsensus
import NodeUpstream
import Synchronization

/// What failover reads from the rest of the node: the cluster log, the leader's binlog dump, the responses of the MySQL servers, and the
/// reports of the other members. It combines them into the input of a decision, and into a task's logins. Any thread may call it.
final class FailoverEnvironment: Sendable {
    private struct State {
        var witnesses: (@Sendable () -> any PrimaryWitnesses)?
        var requested = RequestedChanges()
    }

    let consensus: Consensus
    let upstream: Upstream
    let monitor: ServerMonitor
    /// The address at which replicas connect to this node.
    let address: HostPort?
    private let sealer: Sealer
    private let tools: ServerTools
    private let caFile: String?
    private let shared = Mutex(State())

    init(
        consensus: Consensus, upstream: Upstream, monitor: ServerMonitor, sealer: Sealer, tools: ServerTools, address: HostPort?,
        caFile: String?
    ) {
        self.consensus = consensus
        self.upstream = upstream
        self.monitor = monitor
        self.sealer = sealer
        self.tools = tools
        self.address = address
        self.caFile = caFile
    }

    func setWitnesses(_ source: @escaping @Sendable () -> any PrimaryWitnesses) { shared.withLock { $0.witnesses = source } }

    /// What the members report now; nil while the node starts.
    private var witnesses: (any PrimaryWitnesses)? { shared.withLock { $0.witnesses }?() }

    var logger: Logger { tools.logger }
    /// The committed failover settings.
    var settings: FailoverSettings { consensus.committed.snapshot.state.settings.failover }
    /// The name of the current primary; nil during a failover, or if no server is registered.
    var primaryName: String? { settings.openPrimary?.name }

    /// The name of the current primary if this node cannot reach it; otherwise nil.
    var unreachablePrimary: String? { primaryName.flatMap { monitor.unreachable.contains($0) ? $0 : nil } }

    /// All that this node sees now.
    func observe() -> FailoverObservation {
        // Read the responses before the log. Otherwise a transaction that arrives in between would look errant.
        let responses = monitor.responses
        recordGenerations(in: responses)
        let snapshot = consensus.committed.snapshot
        let state = snapshot.state
        let status = upstream.status
        let changedByOperator = shared.withLock { $0.requested.servers(in: responses) }
        let dump = FailoverObservation.Dump(
            isReading: status.state == .running && status.fullDisks.isEmpty, isBroken: status.isDumpBroken,
            quietSeconds: Double((.now() - status.lastArrival).nanoseconds) / 1e9)
        let primary = state.settings.failover.primary?.server
        return FailoverObservation(
            settings: state.settings, votingRegion: state.settings.failover.regions.voting(in: state.membership), log: state.executed,
            required: state.requiredOfServers, purged: snapshot.purged, responses: responses,
            lastResponses: monitor.lastResponses, formerReaders: monitor.formerReaders.mapValues { $0.besides(state) },
            refusingLogins: Set(monitor.loginFailures.keys), requested: changedByOperator, witnesses: primary == nil ? nil : witnesses,
            dump: dump, isPortClosed: primary.map(monitor.isPortClosed) ?? false, address: address, now: UnixTime.now.seconds,
            generations: generations(after: state.settings.failover.generation))
    }

    private func generations(after claimed: Generation) -> FailoverObservation.Generations {
        let watch = consensus.generations
        let reports = watch.abandoned.map { report in
            let place = report.files.isEmpty ? "" : "in \(report.files.joined(separator: ", "))"
            return AbandonedTransactions(generation: claimed, holder: report.node, gtids: report.gtids, times: report.times, place: place)
        }
        return FailoverObservation.Generations(isReplaced: watch.replacement != nil, signsOfLife: watch.signsOfLife, reports: reports)
    }

    /// Reports what the servers show of other clusters to the ``GenerationWatch``. Another server at a registered address does not count.
    func recordGenerations(in responses: [String: ServerMonitor.Response]) {
        for (name, response) in responses where response.facts.generation != nil || response.facts.otherLeaderHost != nil {
            guard settings[name]?.serverUUID == response.facts.serverUUID else { continue }
            if let generation = response.facts.generation { consensus.generations.record(generation, at: "server \(name)") }
            if let host = response.facts.otherLeaderHost {
                consensus.generations.recordSignOfLife("a node at \(TerminalText.escaped(host)) reads the binlog of \(name)")
            }
        }
    }

    /// How this node logs in to a server; nil if the server's password cannot be decrypted. The status of the secret reports that failure.
    func target(_ server: RegisteredServer) -> ServerTarget? {
        guard let url = try? MySQLURL(parsing: server.url).expecting(server.issuer) else { return nil }
        var target = ServerTarget(name: server.name, url: url, password: SecretBytes([]), tools: tools, serverUUID: server.serverUUID)
        target.generation = settings.generation
        target.recordIssuer = { [upstream] in upstream.recordIssuer(of: $0, at: url) }
        guard !server.sealedPassword.isEmpty else { return target }
        guard let password = try? sealer.open(server.sealedPassword, label: Sealer.serverPasswordLabel) else { return nil }
        target.password = SecretBytes(password)
        return target
    }

    /// How a replica logs in to the nodes; nil if the cluster has no login for its servers yet, or knows no node that serves replicas.
    func nodeLogin(of server: String) -> NodeLogin? {
        let settings = consensus.committed.snapshot.state.settings
        guard let password = sealer.serverLogin(settings), let sources = witnesses?.sources, !sources.serving.isEmpty else { return nil }
        // The list is rotated by the number of servers, so that each newly added replica connects to another node first.
        let near = sources.nearest(to: settings.failover.regions.region(of: server))
        let first = settings.failover.servers.count % near.count
        let nodes = Array(near[first...] + near[..<first]) + sources.serving + sources.lost.sorted { "\($0)" < "\($1)" }
        let channels = monitor.lastResponses.sorted { $0.key < $1.key }.compactMap(\.value.facts.channel)
        let strongestTLS = channels.map(\.tls.withoutNodeAuthority).filter(\.isOn).max { $0.link.isWeaker(than: $1.link) }
        return NodeLogin(
            nodes: nodes.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }, password: SecretBytes(password.utf8),
            staleSource: settings.formerSettings.last(where: \.wasPrimary)?.channel?.source, wanted: wantedChannel,
            usualTLS: strongestTLS, caFile: caFile,
            needsTLS: settings.serverLoginNeedsTLS && !settings.tls.isOptional && !nodes.allSatisfy(\.isLoopback))
    }

    var wantedChannel: WantedChannel {
        WantedChannel(nodes: witnesses?.sources.all ?? [], tls: consensus.committed.snapshot.state.settings.tls.ofReplicas)
    }

    /// Records that an operator's request starts to change a server. The request's session holds the ``TaskLock``, and the leader would
    /// otherwise kill that session as a leftover of an earlier task.
    func beginRequest(at name: String) {
        shared.withLock { $0.requested.begin(at: name) }
        monitor.pollNow(name)
    }

    func endRequest(at name: String) {
        shared.withLock { $0.requested.end(at: name, .now()) }
        monitor.pollNow(name)
    }

    func isRequestRunning(at name: String) -> Bool { shared.withLock { $0.requested.isRunning(at: name) } }
}
