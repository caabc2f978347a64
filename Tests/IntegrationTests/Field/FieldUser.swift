/// The administrator of a site. This user does not know the plan, and does only what the manual, alerts and refusals say.
struct FieldUser {
    /// How long Kingbus may need to notice a change that a person has made.
    static let noticeTime = Duration.seconds(4)
    /// How long the status may be healthy while the judge objects. It is far more than `noticeTime`, because replicas lag on a busy machine.
    private static let maxFalseHealth = Duration.seconds(20)
    /// How long alerts may stay if the user has nothing more to try.
    private static let maxIdleTime = Duration.seconds(50)
    /// How long one wait may last in all, even if the status keeps changing.
    private static let maxWait = Duration.seconds(240)
    /// How long an alert must stand before the user follows its steps, or one of its alternatives.
    private static let reactionTime = (steps: Duration.seconds(2), alternative: Duration.seconds(15))
    /// How often the user follows the same hint.
    private static let maxAttempts = 3
    private static let pollInterval = Duration.milliseconds(300)

    private let site: Site
    private let load: FieldLoad
    /// Since when each hint of the present alerts stands.
    private var standing: [Hint: ContinuousClock.Instant] = [:]
    private var attempts: [Hint: Int] = [:]
    private var lastComplaints = ""
    private var lastAction = ContinuousClock.now
    /// The codes of the alerts and refusals whose hints the user has followed.
    private(set) var followed: [String] = []

    init(_ site: Site, _ load: FieldLoad) {
        self.site = site
        self.load = load
    }

    // MARK: - Commands

    /// Runs kingbus-ctl for a server until it succeeds, and follows the hints of its refusals.
    mutating func insist(on command: [String], about name: String) async throws {
        attempts = [:]
        lastAction = .now
        while let refusal = try await site.control(command) {
            let hint = Hint(refusal.message, refusal.hint)
            // On a busy machine, a refusal without steps can be a timeout.
            guard attempts[hint, default: 0] < Self.maxAttempts, lastAction + Self.maxFalseHealth > .now else {
                throw Violation(kind: .refused, evidence: "\(name): [\(refusal.code)] \(refusal.message) -> \(refusal.hint)")
            }
            if hint.steps.isEmpty && hint.alternatives.isEmpty {
                try await Task.sleep(for: Self.reactionTime.steps)
            } else {
                await follow(hint, code: refusal.code, text: refusal.message + refusal.hint, about: name)
            }
        }
    }

    // MARK: - Alerts

    /// Follows hints until the status is healthy and the judge agrees.
    ///
    /// - Parameter settled: a healthy status before this time does not end the wait.
    /// - Throws: `Violation`.
    mutating func reachHealth(notBefore settled: ContinuousClock.Instant = .now) async throws {
        attempts = [:]
        lastAction = .now
        let end = ContinuousClock.now + Self.maxWait
        var period: (check: FieldJudge, began: ContinuousClock.Instant)?
        var objection: Violation?
        defer { load.pause(false) }
        while true {
            let status = try await look()
            if let status, status.isHealthy {
                // The status was read after the judge's last look. So it was healthy before and after that.
                if period != nil, objection == nil { return site.note("the judge agrees") }
                if let objection, let period, period.began + Self.maxFalseHealth < .now || end < .now {
                    throw await period.check.loss() ?? objection
                }
                if settled < .now {
                    load.pause(true)
                    if period == nil { period = (FieldJudge(site, load), .now) }
                    objection = await period?.check.objection()
                    if objection == nil { continue }
                }
            } else {
                if period != nil { lastAction = .now }
                (period, objection) = (nil, nil)
                load.pause(false)
                if let status { await react(to: status) }
                try await checkProgress(until: end)
            }
            try await Task.sleep(for: Self.pollInterval)
        }
    }

    /// Follows hints until clients can write again.
    ///
    /// - Parameter isPromised: whether that must happen without the user.
    /// - Throws: `Violation`.
    mutating func waitForWrites(isPromised: Bool, _ haveComeBack: () -> Bool) async throws {
        attempts = [:]
        lastAction = .now
        let began = ContinuousClock.now
        while !haveComeBack() {
            let status = try await look()
            if isPromised {
                guard began + Self.maxIdleTime > .now else { throw Violation(kind: .unannounced, evidence: lastComplaints) }
            } else {
                // An automatic failover takes some seconds.
                if let status, began + Self.noticeTime < .now { await react(to: status) }
                try await checkProgress(until: began + Self.maxWait)
            }
            try await Task.sleep(for: Self.pollInterval)
        }
        site.note("writes have come back")
    }

    /// Reads the status; nil if the node does not answer.
    private mutating func look() async throws -> NodeReport? {
        if let node = site.cluster.running.first(where: { !$0.isRunning }) {
            throw Violation(kind: .crash, evidence: "\(node.name): \(node.errors.suffix(300))")
        }
        let status = try? await site.status()
        let complaints = status?.complaints ?? "no answer"
        if complaints.filter(\.isLetter) != lastComplaints.filter(\.isLetter) { site.note("status: \(complaints)") }
        lastComplaints = complaints
        let hints = (status?.alerts ?? []).map { Hint($0.message, $0.hint) }
        standing = Dictionary(hints.map { ($0, standing[$0] ?? .now) }) { first, _ in first }
        return status
    }

    private func checkProgress(until end: ContinuousClock.Instant) async throws {
        guard lastAction + Self.maxIdleTime < .now || end < .now else { return }
        throw await FieldJudge(site, load).loss()
            ?? Violation(kind: lastComplaints == "healthy" ? .noCommit : .stuck, evidence: lastComplaints)
    }

    /// Follows the hint of the first alert that has stood long enough.
    private mutating func react(to status: NodeReport) async {
        let open = status.alerts.map { (alert: $0, hint: Hint($0.message, $0.hint)) }.filter {
            attempts[$0.hint, default: 0] < Self.maxAttempts
        }
        let firm = open.filter { !$0.hint.steps.isEmpty }
        let choices = firm.isEmpty ? open.filter { !$0.hint.alternatives.isEmpty } : firm
        for (alert, hint) in choices {
            // Kingbus needs some time to see that the user has done something, and more if the same hint has not helped before.
            let time = firm.isEmpty ? Self.reactionTime.alternative : Self.reactionTime.steps + Self.noticeTime * attempts[hint, default: 0]
            guard let since = standing[hint], since + time < .now else { continue }
            let subject = (alert.message.split { !$0.isLetter && !$0.isNumber }).map(String.init).first(where: site.names.contains)
            await follow(hint, code: alert.code, text: alert.message + alert.hint, about: subject)
            standing = [:]
            return
        }
    }

    // MARK: - Steps

    /// Takes the steps up to the first that fails.
    private mutating func follow(_ hint: Hint, code: String, text: String, about subject: String?) async {
        let attempt = attempts[hint, default: 0]
        attempts[hint] = attempt + 1
        followed.append(code)
        do {
            for step in hint.steps.isEmpty ? [hint.alternatives[attempt % hint.alternatives.count]] : hint.steps {
                site.note("the user follows \(code): \(step)")
                try await take(step, about: subject, repeatsCommits: text.lowercased().contains("repeat"))
            }
        } catch { site.note("that failed: \(error)") }
        lastAction = .now
    }

    /// - Parameter repeatsCommits: whether the hint asks to repeat on the primary what only this server has.
    private func take(_ step: Hint.Step, about subject: String?, repeatsCommits: Bool) async throws {
        switch step {
        case .sql(let sql, let server): try await site.run(sql, on: try await name(server, subject))
        case .configure(let server, let written, let removed):
            try await site.configure(try await name(server, subject), writing: written, removing: removed)
        case .start(let server): try await site.revive(try await name(server, subject))
        case .copy(let server): try await copy(to: try await name(server, subject), repeatsCommits: repeatsCommits)
        case .control(let words):
            if words.starts(with: ["servers", "rejoin"]), let name = words.first(where: site.names.contains) {
                try await carryOver(from: name)
            }
            let arguments = zip([""] + words, words).map { option, word in
                switch word {
                case "FILE": option == "--replica-password-file" ? site.replicaPasswordFile : site.passwordFile
                case "URL": site.url(of: subject ?? "", user: words.first == "attach" ? "root" : "kingbus")
                default: word
                }
            }
            if let refusal = try await site.control(arguments) {
                // The refusal's own steps come first. The alert leads to the command again.
                let steps = Hint(refusal.message, refusal.hint).steps.filter { $0 != step }
                let named = words.first(where: site.names.contains) ?? subject
                for step in steps { try await take(step, about: named, repeatsCommits: repeatsCommits) }
                throw CommandFailed(description: refusal.message)
            }
        }
    }

    private func name(_ server: Hint.Server, _ subject: String?) async throws -> String {
        let name: String? =
            switch server {
            case .named(let name): name
            case .there: subject
            case .primary: try await primary()
            }
        guard let name, site.names.contains(name) else { throw CommandFailed(description: "it is not clear which server \(server) is") }
        return name
    }

    /// Before a server is registered, the first one is the primary.
    private func primary() async throws -> String? {
        let overview = try await site.overview()
        return overview.servers.isEmpty ? site.names.first : overview.primary.server
    }

    private func copy(to name: String, repeatsCommits: Bool) async throws {
        let standing = try await site.overview()[name]?.standing
        if standing == "held" || repeatsCommits { try await carryOver(from: name) }
        let donors = [try await primary()].compactMap(\.self) + site.names
        guard let donor = donors.first(where: { $0 != name && !site.isDown($0) }) else { throw CommandFailed(description: "no donor runs") }
        try await site.clone(name, from: donor)
        // The manual: a replica is attached after the copy, and a former primary is not.
        if standing == nil || standing == "member" { try await site.control(site.attachCommand(name)) }
    }

    /// Repeats on the primary the reported commits that only a held server has, as the manual says.
    private func carryOver(from name: String) async throws {
        guard let primary = try await primary() else { throw CommandFailed(description: "there is no primary for the commits of \(name)") }
        let reported = Set(load.clients.reported.keys)
        for ledger in FieldWorkload.ledgers {
            let kept = try await FieldJudge.numbers(in: ledger, at: name, of: site).intersection(reported)
            let numbers = kept.subtracting(try await FieldJudge.numbers(in: ledger, at: primary, of: site)).sorted()
            guard !numbers.isEmpty else { continue }
            site.note("the user carries \(numbers.count) rows of \(ledger) from \(name) to \(primary)")
            try await site.run("INSERT INTO \(ledger) (id) VALUES \(numbers.map { "(\($0))" }.joined(separator: ", "))", on: primary)
        }
    }
}
