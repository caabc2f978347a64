import TestSupport

/// The same seed gives the same plan. A change of this file, or of a list from which it chooses, gives all seeds other plans.
extension LifePlan {
    /// The index of the episode with workloads. A short life ends before it.
    private static let busyEpisode = 3

    /// - Parameters:
    ///   - installed: the releases that can be started. The newest takes the place of the others.
    ///   - count: the number of episodes. A shorter life is the beginning of a longer one.
    init(seed: UInt64, installed: [MySQLRelease], episodes count: Int) {
        var random = SeededGenerator(seed: seed)
        let wanted = Self.releases[Int(seed % UInt64(Self.releases.count))]
        self.init(name: "seed-\(seed)", release: installed.contains(wanted) ? wanted : .newest, servers: random.oneIn(2) ? 3 : 2)
        habits = Habit.allCases.filter { $0 == .visitors || $0 != .regions && random.oneIn($0.rarity) }
        habits.removeAll { $0 == .taggedGTIDs && !wanted.hasTaggedGTIDs }
        tunings = Self.tunings(seed: seed)
        rowShare = seed % 4 == 3 ? nil : 40
        for host in 0..<servers {
            settings += choose(ServerSetting.habits, at: host, isAtStart: true, using: &random)
        }
        // The previous release need not refuse all settings that this one refuses.
        if random.oneIn(3), !has(.olderRelease) {
            settings += choose(ServerSetting.hazards, at: random.below(servers), isAtStart: true, using: &random)
        }
        var jobs = LifeJob.allCases.filter { $0 != .moveRegion }.shuffled(using: &random)
        // Nothing gives such a replica a new copy of the data.
        if has(.unregisteredReplica) { jobs.removeAll { $0 == .importDump || $0 == .bulkLoad } }
        if settings.contains(where: { $0.host == 0 && $0.setting.name.contains(/^binlog_(do|ignore)_db/) }) {
            habits.removeAll { $0 == .unregisteredReplica }
        }
        if has(.smallDisks), let index = jobs.firstIndex(of: .bulkLoad) { jobs.swapAt(index, random.below(3)) }
        if has(.olderRelease) {
            jobs.removeAll { $0 == .upgrade }
            let fault = [LifeFault.kill(0), .powerLoss(0), .killedLeader][random.below(3)]
            episodes = [Episode(job: .upgrade, events: random.oneIn(2) ? [Event(fault: fault, start: .after(milliseconds: 3000))] : [])]
        }
        while episodes.count < count {
            if episodes.count == Self.busyEpisode {
                episodes.append(episodeWithWorkloads(using: &random))
            } else {
                episodes.append(episode(job: random.below(5) < 3 ? jobs.removeFirst() : nil, using: &random))
            }
        }
        removeUnsuitableLoad()
        // A job may leave something undone that only the next fault shows.
        for index in episodes.indices.dropFirst(3) where episodes[index].events.isEmpty {
            episodes[index].sequel = Sequel(fault: episodes[index].person == .ann ? .kill(0) : .killedLeader, waitsForHealth: true)
        }
        // It comes last, because its way out deletes binlog files that a later job might need.
        if count > 3, random.oneIn(2) { episodes.append(Episode(events: [Event(fault: .lostSuccessor)])) }
        if seed % 4 == 0, servers == 3, !has(.olderRelease) { addRegions(seed: seed) }
    }

    /// The move has its own generator, so that the other episodes are the same as without regions.
    private mutating func addRegions(seed: UInt64) {
        var random = SeededGenerator(seed: seed.byteSwapped)
        habits.append(.regions)
        // The standby region has the machine that would replace a node.
        for index in episodes.indices where episodes[index].job == .replaceNode { episodes[index].job = .renewNode }
        episodes.insert(episode(job: .moveRegion, using: &random), at: 1)
    }

    private func episode(job: LifeJob?, using random: inout SeededGenerator) -> Episode {
        var episode = Episode(job: job, person: random.oneIn(2) ? .ann : .bob)
        if let job {
            guard !job.isMistake, random.oneIn(2) else { return episode }
            let fault = random.oneIn(5) ? Self.work(&random) : failure(&random)
            episode.events = [Event(fault: fault, start: .after(milliseconds: random.below(2500)), milliseconds: fault.length(&random))]
            return episode
        }
        episode.leader = random.oneIn(2) ? nil : random.below(3)
        episode.events = events(leader: episode.leader ?? 0, &random)
        if random.oneIn(3) {
            let fault = [LifeFault.killedLeader, .kill(0), .kill(0), .kill(1)][random.below(4)]
            episode.sequel = Sequel(fault: fault, waitsForHealth: random.oneIn(2))
        }
        if random.oneIn(2) {
            let settings = random.oneIn(4) ? ServerSetting.habits : ServerSetting.hazards
            episode.changes = choose(settings, at: random.below(servers), isAtStart: false, using: &random)
            let endsServer = episode.events.contains(where: \.fault.endsServer) || episode.sequel != nil
            episode.changes[0].isLate = random.oneIn(3) && !(endsServer && episode.changes[0].setting.weakensCommits)
        }
        return episode
    }

    // MARK: - Load

    /// Most of these episodes end the primary in an ordinary way. Among all other faults, that would seldom meet a certain tuning or workload.
    private func episodeWithWorkloads(using random: inout SeededGenerator) -> Episode {
        let readers: [[Workload]] = [[], [.report], [.backup], [.report, .backup], [.report, .backup]]
        let workloads = (random.oneIn(2) ? [.batch] : []) + readers[random.below(readers.count)]
        let fault = [.shutDown(0), .shutDown(0), .kill(0), failure(&random)][random.below(4)]
        return Episode(workloads: workloads, events: [Event(fault: fault, milliseconds: fault.endsServer ? nil : fault.length(&random))])
    }

    /// Leaves out the load that MySQL itself would refuse at this site.
    private mutating func removeUnsuitableLoad() {
        let names = (settings + episodes.flatMap(\.changes)).map(\.setting.name)
        let hasFewConnections = names.contains { [ServerSetting.fewConnections.name, ServerSetting.fewUserConnections.name].contains($0) }
        // The batch is logged as statements.
        let refusesBatch = names.contains(ServerSetting.onlyRowFormat.name)
        if hasFewConnections { habits.removeAll { $0 == .visitors } }
        for index in episodes.indices { episodes[index].workloads.removeAll { hasFewConnections || refusesBatch && $0 == .batch } }
    }

    // MARK: - Faults

    /// One or two faults that overlap.
    private func events(leader: Int, _ random: inout SeededGenerator) -> [Event] {
        let replica = 1 + random.below(2)
        let change = LifeFault.change(to: replica, isDelayed: random.oneIn(3), isForced: random.oneIn(5))
        var faults: [LifeFault]
        switch random.below(16) {
        case 0, 1: faults = [failure(&random)]
        case 2: faults = [change, failure(&random)]
        case 3, 4: faults = [change, random.oneIn(2) ? .pausedNode(leader) : .pausedServer(random.oneIn(2) ? 0 : replica)]
        case 5: faults = [change, Self.work(&random)]
        case 6: faults = [random.oneIn(2) ? .writable(replica) : Self.work(&random), change]
        case 7, 8: faults = [random.oneIn(3) ? .writable(replica) : Self.work(&random), failure(&random)]
        case 9: faults = [failure(&random), Self.work(&random)]
        case 10, 11:
            // Commits wait, and become a surplus.
            let end = [LifeFault.kill(0), .kill(0, .trim), .shutDown(0), .pausedServer(0)][random.below(4)]
            return [Event(fault: random.oneIn(3) ? .killedNodes : .cutOff(0)), Event(fault: end, start: .after(milliseconds: 1500))]
        case 12:
            let faults = [LifeFault.kill(0, .restoreBackup), .restart, .promotion(adopts: false), .promotion(adopts: true)]
            return [Event(fault: faults[random.below(faults.count)])]
        default: faults = [failure(&random), failure(&random)]
        }
        if faults.count == 2, faults[0] == faults[1] { faults.removeLast() }
        var events = faults.map { Event(fault: $0, milliseconds: $0.length(&random)) }
        if events.count == 2 {
            let isPlanned = faults[0].isRequest
            events[1].start =
                (isPlanned || faults[0].failing == [0]) && !random.oneIn(3)
                ? .atStep(Event.steps[random.below(Event.steps.count)]) : .after(milliseconds: random.below(isPlanned ? 800 : 4000))
        }
        return events
    }

    /// The primary's host fails in half of the cases.
    private func failure(_ random: inout SeededGenerator) -> LifeFault {
        let host = random.oneIn(2) ? 0 : 1 + random.below(2)
        if has(.archive), random.oneIn(6) { return .lostStore }
        switch random.below(20) {
        case 0, 1, 2: return .kill(host)
        case 3: return .shutDown(host)
        case 4, 5: return .pausedServer(host)
        case 6, 7: return .cutOff(host)
        case 8: return .killedLeader
        case 9: return .killedNodes
        case 10: return .pausedNode(host)
        case 11: return .stalledDisk(host)
        case 12, 13: return .powerLoss(host)
        case 14: return .reboot(host)
        case 15: return .partition(host)
        case 16, 17:
            return .oneWay(from: (host + 1 + random.below(2)) % 3, to: host, [nil, nil, .server, .peer, .binlog][random.below(5)])
        case 18:
            return .closedPorts(
                host, [[.server], [.peer], [.server, .peer], [.binlog, .admin], LifeFault.Port.allCases][random.below(5)])
        default: return .flapping(host, downMilliseconds: 1000 + random.below(1500), upMilliseconds: 300 + random.below(500))
        }
    }

    private static func work(_ random: inout SeededGenerator) -> LifeFault {
        let host = random.below(3)
        switch random.below(5) {
        case 0: return .backupLock(host)
        case 1: return .globalReadLock(host)
        case 2, 3: return .maintenance(random.oneIn(3) ? nil : host)
        default: return .change(to: host)
        }
    }

    // MARK: - Settings

    /// They have their own generator, so that another choice of values leaves the episodes of each seed as they are.
    private static func tunings(seed: UInt64) -> [Tuning] {
        var random = SeededGenerator(seed: ~seed)
        let choices: [[Tuning?]] = [
            // MySQL ends a binlog dump eight seconds after a shutdown has begun. Detection can take less time, or more.
            [nil, nil, .detectAfter(seconds: 5), .detectAfter(seconds: 10), .detectAfter(seconds: 10)],
            [nil, .targetLag("never"), .targetLag("2s"), .targetLag("10s"), .targetLag("10s"), .targetLag("10s")],
            [nil, nil, .manualFailover],
            // Below 100, the nodes keep fewer spare connections.
            [nil, nil, nil, .maxConnections(80), .maxConnections(500)],
        ]
        return choices.compactMap { $0[random.below($0.count)] }
    }

    /// - Returns: one change.
    private func choose(_ catalogue: [ServerSetting], at host: Int, isAtStart: Bool, using random: inout SeededGenerator) -> [Change] {
        let unsuitable: ServerSetting.Place = host == 0 ? .replica : .primary
        let earlier = settings + episodes.flatMap(\.changes)
        let possible = catalogue.filter { setting in
            setting.place != unsuitable && setting.releases.contains(release)
                && (isAtStart ? setting.preparation != nil : setting.action != nil)
                && !earlier.contains { setting.conflicts(with: $0.setting) }
        }
        return [Change(setting: possible[random.below(possible.count)], host: host)]
    }
}

extension LifeFault {
    /// In milliseconds; nil if it lasts until the writes have been judged.
    fileprivate func length(_ random: inout SeededGenerator) -> Int? {
        switch self {
        // After 30 seconds, the node would end.
        case .stalledDisk: 2000 + random.below(8000)
        // A person who has made a server writable ends that only when the server answers.
        case .writable: nil
        default: random.oneIn(3) ? 200 + random.below(5000) : nil
        }
    }
}

extension Habit {
    /// One of so many sites has it. Those that take much time are rarer.
    fileprivate var rarity: Int {
        switch self {
        case .pool, .saves, .transfers, .archive, .staleClients: 2
        case .manySegments: 10
        case .olderRelease, .unregisteredReplica, .clientCertificates, .schemaChange, .largeTable: 6
        default: 4
        }
    }
}

extension ServerSetting {
    /// Whether it is the same setting, or needs what the other one takes away.
    fileprivate func conflicts(with other: ServerSetting) -> Bool {
        let pair = [self, other]
        let needsGrants = pair.contains { $0.name == Self.role.name } && pair.contains { $0.name.hasPrefix("REVOKE") }
        let needsPlugin = pair.allSatisfy { $0.name.contains("semi") } && pair.contains { $0.preparation?.omitted.isEmpty == false }
        return name == other.name || needsGrants || needsPlugin
    }
}
