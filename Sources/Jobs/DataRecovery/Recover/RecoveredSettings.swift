import LogFormat

/// The settings of a recovered cluster.
///
/// Its log may lack the last moments of the lost cluster, in which the primary may have changed, and that cluster may still run. So a cluster
/// with registered servers gets a new generation. It changes no server until it has claimed that generation.
struct RecoveredSettings: Sendable {
    private(set) var settings: ClusterSettings
    /// The events whose hooks had not ended. They are not run again.
    private(set) var droppedHooks: [HistoryEvent] = []
    /// False for a node's own log without registered servers, which needs no other settings.
    let isChanged: Bool

    /// - Parameters:
    ///   - state: the end of the recovered log.
    ///   - found: the archive as its objects show it, if the log's end comes from there. The log's options and secrets are kept.
    ///   - login: nil keeps the log's credentials.
    ///   - isDetached: whether the cluster forgets the upstream and the registered servers.
    ///   - seen: the highest generation outside the recovered log.
    ///   - now: seconds since 1970.
    init(
        _ state: LogState, archive found: ArchiveSettings?, login: RecoveredLogin? = nil, isDetached: Bool, after seen: Generation = .first,
        at now: UInt64
    ) {
        settings = state.settings
        let failover = settings.failover
        isChanged = found != nil || login != nil || isDetached || !failover.servers.isEmpty || seen > failover.generation
        guard isChanged else { return }
        // An older release may have written the log. The only member runs this release.
        settings.raiseFeatureLevel(to: .oldestWritten)
        droppedHooks = settings.history.awaitingHook
        for event in droppedHooks {
            _ = settings.history.endHook(of: event.number, failure: isDetached ? nil : "not retried after a recovery")
        }
        if let found { adopt(found) }
        if let url = login?.completedURL { settings.archive?.url = url }
        if let sealed = login?.sealed { settings.archive?.sealedCredentials = sealed }
        settings.archive?.pause = .newCluster
        if isDetached {
            // Nodes of a recovered cluster never ask a proxy to go back to a lower epoch.
            if !failover.servers.isEmpty { keep(failover.generation, at: state) }
            detach()
        } else if !failover.servers.isEmpty {
            begin(
                Generation(after: max(seen, failover.recovery?.generation ?? .first), at: now, random: .random(in: 0 ... .max)), at: state)
        } else if seen > failover.generation {
            // The tools would not choose a timeline of a lower generation.
            keep(seen, at: state)
        }
        let source = found == nil ? "recovered from the log of one node" : "restored from its archive"
        let before = settings
        settings.addEvent(HistoryEvent(.member, "the cluster was \(source)" + (isDetached ? ", without its upstream and servers" : "")))
        settings.recordChanges(since: before, at: now * 1000, by: "")
    }

    private mutating func adopt(_ found: ArchiveSettings) {
        var archive = settings.archive ?? found
        (archive.url, archive.timelines, archive.isTimelineStored) = (found.url, found.timelines, true)
        (archive.floor, archive.purged, archive.archivedBelow) = (found.floor, found.purged, found.archivedBelow)
        (archive.segmentCount, archive.byteCount) = (found.segmentCount, found.byteCount)
        settings.archive = archive
    }

    private mutating func begin(_ generation: Generation, at state: LogState) {
        let failover = settings.failover
        settings.raiseFeatureLevel(to: .nine)
        if let primary = failover.primary { _ = settings.keepPrimary(at: primary.since) }
        let forkIndex = failover.awaitsClaim ? failover.recovery?.forkIndex : nil
        var recovery = Recovery(generation: generation, of: failover, forkIndex: forkIndex ?? state.index)
        recovery.setFormerMembers(of: state)
        settings.failover.recovery = recovery
    }

    /// Continues a generation, with nothing to claim and no former member to call.
    private mutating func keep(_ generation: Generation, at state: LogState) {
        settings.raiseFeatureLevel(to: .nine)
        var recovery = Recovery(generation: generation, former: generation, forkIndex: state.index)
        recovery.stage = .claimed
        settings.failover.recovery = recovery
    }

    /// Removes the addresses, too. A stopped upstream is still asked for the definitions of tables, and one command would start it.
    private mutating func detach() {
        settings.archive?.isDetached = true
        settings.failover.regions = Regions()
        for server in settings.failover.servers where server.name != settings.failover.primary?.server {
            _ = settings.unregister(server.name)
        }
        for server in settings.failover.servers { _ = settings.unregister(server.name) }
        (settings.upstream.urls, settings.upstream.sealedPassword, settings.upstream.isStarted) = ([], [], false)
        settings.upstream.version += 1
        // A copy gets no drills and purges no archive, so these would be alerts that never end.
        for name in settings.drill.selections.map(\.name) {
            (settings.drill[name].everySeconds, settings.drill[name].maxAgeSeconds) = (nil, nil)
        }
        settings.drill.heldSince = nil
    }
}

extension Recovery {
    /// Sets ``formerMembers`` from the recovered log. Only those of the last cluster that had authority count as voters.
    fileprivate mutating func setFormerMembers(of state: LogState) {
        let earlier = state.settings.failover.recovery?.formerMembers.members ?? []
        let (last, older) =
            state.settings.failover.awaitsClaim ? (earlier, state.membership.members) : (state.membership.members, earlier)
        formerMembers.members = last
        for var member in older where !last.contains(where: { $0.peerAddress == member.peerAddress }) {
            member.role = .learner
            formerMembers.members.append(member)
        }
    }
}
