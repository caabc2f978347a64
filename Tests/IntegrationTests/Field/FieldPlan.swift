import TestSupport

/// Everything that is chosen for one run: servers, their settings, the work of clients, and a fault.
struct FieldPlan: Sendable {
    static let releases: [MySQLRelease] = [.v80, .v84, .newest]

    /// A setting at one server.
    struct Change: Sendable {
        enum Time: String, Sendable {
            case start = "from its start"
            /// Kingbus has time to notice it, and the user to follow a hint.
            case running = "later"
            case beforeFault = "right before the fault"
        }

        var setting: FieldSetting
        /// 0 is the primary at that time, and the replicas follow by their names. A setting for all servers ignores this.
        var server = 0
        var time: Time
    }

    /// What is in maintenance from right before the fault until some seconds after it.
    enum Maintenance: CaseIterable, Sendable { case cluster, primary, replica }

    /// The name of the run in messages, and of the folder with its logs.
    var name = ""
    var release = MySQLRelease.newest
    var servers = 2
    var nodes = 1
    var changes: [Change] = []
    var workload: [FieldWorkload] = []
    var fault: FieldFault
    /// The zone of each server, by its name; empty for none.
    var zones: [String: String] = [:]
    var maintenance: Maintenance?
}

extension FieldPlan {
    /// Those of ``releases`` that can be started here.
    static func installedReleases() async throws -> [MySQLRelease] {
        var installed: [MySQLRelease] = []
        for release in releases where try await release.isAvailable { installed.append(release) }
        return installed
    }

    /// - Parameter installed: the releases that can be started. The newest takes the place of the others.
    init(seed: UInt64, installed: [MySQLRelease]) {
        var random = SeededGenerator(seed: seed)
        let wanted = Self.releases[Int(seed % UInt64(Self.releases.count))]
        self.init(
            name: "seed-\(seed)", release: installed.contains(wanted) ? wanted : .newest, servers: random.oneIn(3) ? 3 : 2,
            nodes: random.oneIn(4) ? 3 : 1, fault: FieldFault(using: &random))
        addControls(seed: seed)
        workload = FieldWorkload.allCases.filter { random.oneIn(4) && ($0 != .taggedGTIDs || release != .v80) }
        for server in 0..<servers {
            for _ in 0...random.below(2) { add(FieldSetting.habits, at: server, using: &random) }
        }
        for _ in 0...random.below(3) { add(FieldSetting.hazards, at: random.below(servers), using: &random) }
    }

    /// Chooses what the operator has decided. These choices have their own generator, so they do not change the others of a seed.
    private mutating func addControls(seed: UInt64) {
        var random = SeededGenerator(seed: ~seed)
        if random.oneIn(2) { for number in 1...servers { zones["db\(number)"] = random.oneIn(3) ? "west" : "east" } }
        if random.oneIn(3) { maintenance = Maintenance.allCases[random.below(Maintenance.allCases.count)] }
        if fault.kind == .kill || fault.kind == .shutDown, fault.sequel == nil, random.oneIn(3) { fault = FieldFault(kind: .adoption) }
    }

    private mutating func add(_ settings: [FieldSetting], at server: Int, using random: inout SeededGenerator) {
        let unsuitable: FieldSetting.Place = server == 0 ? .replica : .primary
        let possible = settings.filter { setting in
            setting.place != unsuitable && setting.releases.contains(release) && !changes.contains { setting.conflicts(with: $0.setting) }
        }
        let setting = possible[random.below(possible.count)]
        var times: [Change.Time] = setting.preparation == nil ? [] : [.start, .start]
        if setting.action != nil {
            times += [.running, .running] + (setting.weakensCommits && fault.restartsPrimary ? [] : [.beforeFault])
        }
        changes.append(Change(setting: setting, server: server, time: times[random.below(times.count)]))
    }

    /// In the order in which they can be made: a lock, or a primary that is read-only, would block those that write.
    func changes(_ time: Change.Time) -> [Change] {
        changes.filter { $0.time == time }.sorted { $0.setting.rank < $1.setting.rank }
    }
}

extension FieldSetting {
    /// Whether it is the same setting, or needs what the other one takes away.
    fileprivate func conflicts(with other: FieldSetting) -> Bool {
        let pair = [self, other]
        let needsChannel = pair.allSatisfy { $0.place == .replica } && pair.contains { $0.name.contains("RESET REPLICA") }
        let needsGrants = pair.contains { $0.name == Self.role.name } && pair.contains { $0.name.hasPrefix("REVOKE") }
        let needsPlugin = pair.allSatisfy { $0.name.contains("semi") } && pair.contains { $0.preparation?.omitted.isEmpty == false }
        return name == other.name || needsChannel || needsGrants || needsPlugin
    }

    fileprivate var rank: Int {
        switch action {
        case .newPassword, .coveredGTID, .betweenStopAndStart: 0
        case .sql(let sql): sql.hasPrefix("REVOKE") ? 0 : 1
        case .lock, nil: 2
        }
    }
}

extension FieldPlan: CustomStringConvertible {
    var description: String {
        let settings = changes.map { change in
            "\(change.setting.place == .all ? "all" : "db\(change.server + 1)") \(change.setting.name) (\(change.time.rawValue))"
        }
        let controls = zones.sorted { $0.key < $1.key }.map { "\($0) in \($1)" } + (maintenance.map { ["maintenance of the \($0)"] } ?? [])
        let work = workload.isEmpty ? "plain" : workload.map { "\($0)" }.joined(separator: "+")
        return (["MySQL \(release), \(servers) servers, \(nodes) nodes, \(work), \(fault)"] + controls + settings).joined(separator: " | ")
    }
}
