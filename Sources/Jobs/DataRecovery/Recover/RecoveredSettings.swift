import LogFormat

/// The settings of a cluster that is restored from its archive.
///
/// The archive lacks the last moments of the lost cluster, in which the primary may have changed. So nothing in the archived settings may make
/// the new cluster change a server or run a hook before a person has looked at the servers.
struct RecoveredSettings {
    private static let maintenanceReason = "the cluster was restored from its archive"

    private(set) var settings: ClusterSettings
    /// Whether the cluster has forgotten the upstream and the registered servers.
    let isDetached: Bool
    /// The events whose hooks had not ended. They are not run again.
    let droppedHooks: [HistoryEvent]
    /// The change of the primary that had begun and now waits; nil if there is none.
    private(set) var waitingChange: PrimaryStep?

    /// - Parameters:
    ///   - archived: the settings at the end of the archive.
    ///   - found: the archive as its objects show it. The options and secrets of `archived` are kept.
    ///   - sealedCredentials: replace those of `archived`; nil keeps them.
    ///   - now: seconds since 1970.
    init(_ archived: ClusterSettings, archive found: ArchiveSettings, isDetached: Bool, sealedCredentials: [UInt8]? = nil, at now: UInt64) {
        settings = archived
        self.isDetached = isDetached
        droppedHooks = archived.history.awaitingHook
        // An older release may have written the archive. The only member runs this release.
        settings.raiseFeatureLevel(to: .oldestWritten)
        for event in droppedHooks {
            _ = settings.history.endHook(of: event.number, failure: isDetached ? nil : "not retried after a restore")
        }
        adopt(found)
        if let sealedCredentials { settings.archive?.sealedCredentials = sealedCredentials }
        if isDetached { detach() } else { holdServers(at: now) }
        let noted = HistoryEvent(.member, Self.maintenanceReason + (isDetached ? ", without its upstream and servers" : ""))
        let before = settings
        settings.addEvent(noted)
        settings.recordChanges(since: before, at: now * 1000, by: "")
    }

    private mutating func adopt(_ found: ArchiveSettings) {
        var archive = settings.archive ?? found
        (archive.url, archive.timelines, archive.isTimelineStored) = (found.url, found.timelines, true)
        (archive.floor, archive.purged, archive.archivedBelow) = (found.floor, found.purged, found.archivedBelow)
        (archive.segmentCount, archive.byteCount) = (found.segmentCount, found.byteCount)
        (archive.pause, archive.isDetached) = (.newCluster, isDetached)
        settings.archive = archive
    }

    /// Removes the addresses, too. A stopped upstream is still asked for the definitions of tables, and one command would start it.
    private mutating func detach() {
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

    /// Maintenance of the cluster does not stop a change of the primary that has begun. Maintenance of each server does.
    private mutating func holdServers(at now: UInt64) {
        guard let primary = settings.failover.primary else { return }
        _ = settings.keepPrimary(at: primary.since)
        if settings.failover.openPrimary == nil { waitingChange = primary }
        for name in [""] + (waitingChange == nil ? [] : settings.failover.servers.map(\.name)) {
            settings.failover.begin(
                Maintenance(
                    server: name, since: max(now, primary.since + 1), until: now + Maintenance.maxSeconds, reason: Self.maintenanceReason,
                    epoch: !name.isEmpty ? 0 : waitingChange == nil ? primary.epoch : primary.epoch - 1))
        }
    }
}
