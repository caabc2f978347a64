/// Everything that is chosen for one life of a site: its servers and habits, and what happens between the way in and the way out.
///
/// A plan names hosts by their roles when an episode begins: 0 has the primary, and 1 and 2 have the replicas. With two servers, host 2 has only a
/// node, and the faults of its server hit the replica.
struct LifePlan: Sendable {
    static let releases: [MySQLRelease] = [.v80, .v84, .newest]

    /// Its name in messages, and that of the folder with its logs.
    var name = ""
    var release = MySQLRelease.newest
    var servers = 2
    var habits: [Habit] = []
    var tunings: [Tuning] = []
    /// The share of `compare-rows` in percent; nil for the default, with which a life has only about one pass.
    var rowShare: Int?
    /// What the servers have before Kingbus comes.
    var settings: [Change] = []
    var episodes: [Episode] = []

    func has(_ habit: Habit) -> Bool { habits.contains(habit) }

    /// Whether it needs loop devices.
    var cutsPower: Bool { episodes.flatMap(\.events).contains { if case .powerLoss = $0.fault { true } else { false } } }

    /// A setting at one server.
    struct Change: Sendable {
        var setting: ServerSetting
        /// A setting for all servers ignores this.
        var host = 0
        /// Whether it comes right before the faults. Otherwise Kingbus has time to notice it, and the operator to follow a hint.
        var isLate = false
    }

    /// A fault, and its time.
    struct Event: Sendable {
        /// Counts from the beginning of the event before it, or of the job.
        enum Start {
            case after(milliseconds: Int)
            /// When a change of the primary has reached this step, or after some seconds without a change.
            case atStep(String)
        }

        /// The steps of a change, in their order.
        static let steps = ["leaving", "closed", "chosen", "open"]

        var fault: LifeFault
        var start = Start.after(milliseconds: 0)
        /// Nil if the fault lasts until the writes have been judged.
        var milliseconds: Int?
    }

    /// One more fault, before the judge has agreed that all is well.
    struct Sequel: Sendable {
        var fault: LifeFault
        /// Whether it comes as soon as `healthy` is printed. Otherwise it comes while the servers return.
        var waitsForHealth = false
    }

    /// What happens between two times at which the site is healthy.
    struct Episode: Sendable {
        var job: LifeJob?
        var person = Person.ann
        var changes: [Change] = []
        var workloads: [Workload] = []
        /// The host whose node leads at first; nil for any.
        var leader: Int?
        var events: [Event] = []
        var sequel: Sequel?
    }

    /// Those of ``releases`` that can be started here.
    static func installedReleases() async throws -> [MySQLRelease] {
        var installed: [MySQLRelease] = []
        for release in releases {
            if try await release.isAvailable {
                installed.append(release)
            } else {
                leaveOut("lives on \(release)", because: "it is not installed")
            }
        }
        return installed
    }
}

/// An operator. Each has a folder of the cluster, and a home.
enum Person: String, CaseIterable, Sendable { case ann, bob }

// MARK: - What the manual promises

extension LifePlan.Episode {
    private var faults: [LifeFault] { events.map(\.fault) }

    /// Whether requests of the application may fail after the early changes have been dealt with.
    var interruptsWrites: Bool { !events.isEmpty || sequel != nil || changes.contains(where: \.isLate) || job?.interruptsWrites == true }

    /// Whether writes must come back while the faults last: without a person, or with manual failover by one command that accepts no loss.
    func promisesWrites(servers: Int) -> Bool {
        guard !changes.contains(where: \.isLate), job?.keepsFailover ?? true, servers == 3 || events.count < 2 else { return false }
        let failures = faults.map(\.failing).filter { !$0.isEmpty }
        if failures.count == 2, failures[0].union(failures[1]).count > 1 { return false }
        return events.allSatisfy { event in
            switch event.fault {
            case .killedNodes, .restart, .promotion: false
            // A primary that answers a node which can lead is not replaced. After a change, any server may be the primary.
            case .globalReadLock(let host): event.milliseconds != nil || host != 0 && events.count == 1 && job == nil
            case .closedPorts(let host, [.server]): event.milliseconds != nil || host != 0 && events.count == 1 && job == nil
            // Until Kingbus has seen the writable replica, it accepts a change. It then opens no second primary beside that one.
            case .writable: failures.isEmpty && !hasSuddenChange
            case .maintenance: failures.isEmpty
            // Kingbus waits for a primary if the leader has not read through its shutdown.
            case .shutDown: failures.count == 1
            case .reboot(let host): host != 0 && events.count == 1 && job == nil
            default: true
            }
        }
    }

    /// The faults from which a server may never return, if the episode has no other trouble. A sound server and a majority of the nodes are then enough
    /// for the writes to return.
    var losses: [LifeFault] {
        guard !changes.contains(where: \.isLate), job?.keepsFailover ?? true else { return [] }
        var losses: [LifeFault] = []
        for event in events {
            switch event.fault {
            case .kill(_, nil), .powerLoss: if event.milliseconds == nil { losses.append(event.fault) }
            case .killedLeader: break
            default: return []
            }
        }
        return losses
    }

    private var hasSuddenChange: Bool {
        events.contains { if case (.change, .after(..<1500)) = ($0.fault, $0.start) { true } else { false } }
    }

    /// Whether the shutdown of a host switches the waiting of its commits off where no node can see it, or a person accepts that with `--force`.
    func excusesShutdown(of host: Int) -> Bool {
        faults.contains { fault in
            switch fault {
            case .cutOff(host), .partition(host), .pausedServer(host), .flapping(host, _, _), .change(_, _, isForced: true): true
            case .closedPorts(host, let ports): ports.contains(.server)
            default: false
            }
        }
    }
}

// MARK: - Text

extension LifePlan: CustomStringConvertible {
    var description: String {
        var site = ["MySQL \(release)", "\(servers) servers"] + habits.map { "\($0)" }
        site += tunings.map { "\($0)" } + settings.map { "\($0)" }
        return ([site.joined(separator: ", ")] + episodes.map { "\($0)" }).joined(separator: "\n    ")
    }
}

extension LifePlan.Change: CustomStringConvertible {
    var description: String { "[\(setting.name)] at \(setting.place == .all ? "all" : "\(host)")\(isLate ? ", late" : "")" }
}

extension LifePlan.Episode: CustomStringConvertible {
    var description: String {
        var parts = changes.map { "\($0)" } + workloads.map { "\($0)" }
        parts += (leader.map { ["leader \($0)"] } ?? []) + (job.map { ["\(person) does \($0)"] } ?? [])
        parts += events.map { "\($0.start) \($0.fault)" + ($0.milliseconds.map { " for \($0) ms" } ?? "") }
        if let sequel { parts.append("\(sequel.waitsForHealth ? "when healthy" : "then") \(sequel.fault)") }
        return parts.joined(separator: "; ").replacing(/IntegrationTests\.[\w.]+\./, with: "")
    }
}
