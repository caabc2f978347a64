import ClusterAPI
import Common
import Job
import LogFormat
import MySQLClient
import NodeBase

/// Takes one MySQL server over, through the leader. Each step can be repeated.
///
///     let join = ServerJoin(addition: addition, client: client, report: report)
///     print(try await join.plan().changes)
///     try await join.run()
struct ServerJoin {
    private static let pollInterval = Duration.milliseconds(100)
    private static let semiSyncTime = Duration.seconds(10)

    var addition: ServerAddition
    let client: AdminClient
    /// Prints what the command waits for.
    let report: (String) -> Void
    /// What a replica gets instead of the cluster's rule; nil for that rule.
    var replicationTLS: LinkTLS?
    /// See ``ServerPreparation/movingIn``.
    var isMovingIn: Bool = false

    /// What the leader would change. It changes nothing.
    ///
    /// - Parameters:
    ///   - asReplica: whether to plan for a replica of a primary that is not registered yet.
    ///   - errant: the transactions of such a replica that the primary lacks.
    func plan(asReplica: Bool = false, errant: GTIDSet? = nil) async throws(ToolError) -> HandoverAnswer {
        var request = ServerPreparation(addition)
        (request.errantGTIDSet, request.replicationTLS) = (errant.map { "\($0)" }, replicationTLS?.options)
        if let errant { report("\(addition.name): searching its binlog for the errant transactions \(errant.brief)") }
        (request.dryRun, request.asReplica, request.movingIn) = (true, asReplica ? true : nil, isMovingIn ? true : nil)
        return try await client.requestWithRetries(API.prepareServer(addition.name), request).decoded()
    }

    /// What the server presents to the leader instead of its known issuer; nil if that has not changed.
    func newIssuer() async throws(ToolError) -> NewIssuer? {
        var request = ServerPreparation(addition)
        (request.dryRun, request.findIssuer) = (true, true)
        let text = try await client.requestWithRetries(API.prepareServer(addition.name), request).decoded().newIssuer
        do throws(CodecError) { return try text.map(NewIssuer.init(parsing:)) } catch { throw ToolError(.failure, error.reason) }
    }

    /// Whether the leader would accept a copy that has transactions of its own. It does if they change no data, as after a FLUSH.
    func acceptsCopy() async throws(ToolError) -> Bool {
        var request = ServerPreparation(addition)
        (request.dryRun, request.copied) = (true, true)
        do throws(ToolError) { try await client.requestWithRetries(API.prepareServer(addition.name), request) } catch {
            guard !error.isTemporary else { throw error }
            return false
        }
        return true
    }

    /// Prepares the server, and registers it.
    ///
    /// - Parameter isCopy: whether it has just got a copy of the data, and replaces the server with its name.
    /// - Returns: the answer to the registration.
    @discardableResult
    func run(isCopy: Bool = false) async throws(ToolError) -> AdminClient.Reply<ServersAnswer> {
        try await prepare(isCopy: isCopy)
        if try await client.call(API.servers).servers.isEmpty { try await readBinlogs() }
        return try await client.requestWithRetries(API.addServer, addition)
    }

    /// Installs the plugins, and gives a replica the nodes and the TLS that the cluster has now.
    ///
    /// - Returns: an answer without a `server_uuid` if a registered server does not answer.
    @discardableResult
    func prepare(isCopy: Bool = false) async throws(ToolError) -> HandoverAnswer {
        var request = ServerPreparation(addition)
        (request.copied, request.replicationTLS) = (isCopy ? true : nil, replicationTLS?.options)
        request.movingIn = isMovingIn ? true : nil
        let answer = try await client.requestWithRetries(API.prepareServer(addition.name), request).decoded()
        if let failure = answer.failure { report("\(addition.name): \(failure)") }
        return answer
    }

    /// If the server is the primary, waits until its commits wait for the cluster. After ``semiSyncTime``, it reports that they do not.
    ///
    /// - Parameter answer: the answer to the registration.
    func waitForSemiSync(after answer: AdminClient.Reply<ServersAnswer>) async throws(ToolError) {
        guard try answer.decoded().primary.server == addition.name else { return }
        let deadline = Deadline(after: Self.semiSyncTime)
        repeat {
            let upstream = try? await client.call(API.status).upstream
            if upstream?.semiSync == true { return }
            if upstream?.state == .stopped || upstream?.state == .blocked { break }
        } while await deadline.pause()
        report("the cluster is not acknowledging the commits of \(addition.name) yet; see kingbus-ctl status")
    }

    /// Installs the plugin with which a registered server gives a copy.
    func prepareDonor() async throws(ToolError) {
        var request = ServerPreparation(addition)
        request.donor = true
        try await client.requestWithRetries(API.prepareServer(addition.name), request)
    }

    /// Lets the cluster read what the primary has. If the server were registered before, all its commits would wait for as long as that takes.
    ///
    /// - Throws: if the cluster cannot read from the server. It could never open it after a restart.
    private func readBinlogs() async throws(ToolError) {
        let upstream = try await client.call(API.upstream)
        if upstream.urls.isEmpty || !upstream.started || upstream.state == .blocked {
            try await client.request(API.setUpstream, UpstreamChange(urls: [addition.url], password: addition.password, force: true))
        }
        var isReported = false
        while true {
            let (wanted, begin) = (try await plan().executedGTIDSet, Deadline.now)
            var (last, lastAt) = ("", begin)
            while true {
                let status = try await client.call(API.status)
                let missing = try status.set(wanted).subtracting(try status.set(status.executedGTIDSet))
                if missing.isEmpty, status.upstream.state == .running { break }
                if status.executedGTIDSet != last { (last, lastAt) = (status.executedGTIDSet, Deadline.now) }
                guard Deadline.now < lastAt + .seconds(status.upstream.state == .running ? 120 : 15) else {
                    throw ToolError(
                        .failure,
                        "\(addition.name) was not registered, because the cluster cannot read its binlogs: "
                            + (status.upstream.reason ?? "no events are arriving"),
                        hint: "see kingbus-ctl status")
                }
                if !isReported, Deadline.now > begin + .seconds(3) {
                    report("waiting for the cluster to read the binlogs of \(addition.name); \(Wording.transactions(missing.count)) to go")
                    isReported = true
                }
                await Deadline.pause(for: Self.pollInterval)
            }
            // The server has committed more in the meantime.
            if Deadline.now < begin + .seconds(1) { return }
        }
    }
}

extension AdminClient {
    /// Sends a change that can be repeated, again if the leader changes or needs longer than a request may take.
    ///
    /// - Parameter codes: more refusals that end by themselves within seconds.
    @discardableResult
    func requestWithRetries<Body, Value>(_ route: Route<Body, Value>, _ body: Body, alsoAfter codes: [APIErrorCode] = [])
        async throws(ToolError) -> Reply<Value>
    {
        let temporary = codes + [.noLeader, .leaderTimeout, .leaderUnreachable, .undecided, .stillSearching]
        var deadline = Deadline(after: .seconds(40), pollingEvery: .milliseconds(500))
        while true {
            do throws(ToolError) { return try await request(route, body) } catch {
                // The leader's work has a time limit of its own.
                guard !error.has(.handoverWorking) else {
                    deadline.restart()
                    continue
                }
                guard temporary.contains(where: { error.has($0) }), await deadline.pause() else { throw error }
            }
        }
    }

    /// Waits until a registered replica has what the cluster has now.
    ///
    /// - Parameter report: gets a line if that takes some seconds.
    /// - Throws: if the replica applies nothing for a minute.
    func waitUntilCaughtUp(_ name: String, report: (String) -> Void) async throws(ToolError) {
        let status = try await call(API.status)
        let wanted = try status.set(status.executedGTIDSet)
        try await ServerJoin.waitWhileCatchingUp(name, report: report) { () async throws(ToolError) -> (UInt64?, String?) in
            let server = try await call(API.servers).servers.first { $0.name == name }
            guard let text = server?.missingGTIDSet else { return (nil, server?.problems.first) }
            return (try status.set(text).intersection(wanted).count, server?.problems.first)
        }
    }
}

extension ServerJoin {
    /// Waits until a replica is missing no transaction.
    ///
    /// - Parameter poll: returns how many it is missing, or nil if that is unknown; and what is wrong with the replica, if anything.
    /// - Throws: if the replica applies nothing for a minute.
    static func waitWhileCatchingUp(_ name: String, report: (String) -> Void, poll: () async throws(ToolError) -> (UInt64?, String?))
        async throws(ToolError)
    {
        var deadline = Deadline(after: .seconds(60), pollingEvery: .milliseconds(200))
        var (fewest, reportAt) = (UInt64.max, Deadline.now + .seconds(3))
        while true {
            let (count, problem) = try await poll()
            if let count {
                if count == 0 { return }
                if count < fewest {
                    fewest = count
                    deadline.restart()
                }
                if Deadline.now > reportAt {
                    report("\(name) is catching up; \(Wording.transactions(count)) to go")
                    reportAt = Deadline.now + .seconds(30)
                }
            }
            guard await deadline.pause() else {
                throw ToolError(
                    .timedOut, "\(name) is not catching up" + (problem.map { ": \($0)" } ?? ""),
                    hint: "kingbus-ctl status shows its state")
            }
        }
    }
}

extension ServerStatus {
    /// What an addition would change in the list, each as a phrase.
    func differences(to addition: ServerAddition) -> [String] {
        [
            url == addition.url ? nil : "change its URL to \(addition.url)", weakening(by: addition),
            addition.priority.flatMap { $0.value == priority ? nil : "change its priority from \(priority) to \($0.value)" },
            addition.zone.flatMap { $0 == zone ?? "" ? nil : $0.isEmpty ? "remove its zone" : "change its zone to \($0)" },
        ].compactMap(\.self)
    }

    /// A phrase if Kingbus would check less at the server than now; otherwise nil.
    func weakening(by addition: ServerAddition) -> String? {
        guard let old = LinkTLS(ofURL: url), let new = LinkTLS(ofURL: addition.url), new.isWeaker(than: old) else {
            return nil
        }
        return "WEAKEN TLS for Kingbus's connections to this server from \(old) to \(new)"
    }
}
