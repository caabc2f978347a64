/// A broken promise.
struct Violation: Error, CustomStringConvertible {
    enum Kind: String, Sendable {
        case lost = "a reported commit is on no server"
        case missing = "healthy, but a server lacks a reported commit"
        case different = "healthy, but the rows differ"
        case writable = "healthy, but not exactly one server is writable"
        case noCommit = "healthy, but no commit ends"
        case silent = "healthy, but a server does not answer"
        case unannounced = "healthy before the fault, but writes do not come back without a person"
        case stuck = "the hints do not lead back to healthy"
        case refused = "the hints of a refusal do not help"
        case maintenance = "the primary has changed against a maintenance"
        case crash = "a node has ended by itself"
    }

    var kind: Kind
    var evidence: String

    var description: String { "\(kind.rawValue): \(evidence)" }
}

/// Checks, with SQL only, what a healthy status promises. A judge is for one period of health, in which the clients pause.
struct FieldJudge {
    private let site: Site
    private let load: FieldLoad
    private let began = ContinuousClock.now
    /// The rows of the event at the primary when the judge first looked.
    private var firstBeats: Set<Int>?

    init(_ site: Site, _ load: FieldLoad) {
        self.site = site
        self.load = load
    }

    /// What is wrong at this moment; nil if nothing is. A replica may only be behind, so the caller asks again for a while.
    mutating func objection() async -> Violation? {
        do {
            guard let primary = try await site.namedPrimary() else { return Violation(kind: .writable, evidence: "no primary is named") }
            guard load.servers(reportingAfter: began).contains(primary) else {
                if !load.isCrowded(primary) { load.clients.send(to: primary) }
                return Violation(kind: .noCommit, evidence: "at \(primary)")
            }
            if let violation = try await checkWritable(primary) { return violation }
            try await finishPrepared(at: primary)
            let reported = load.clients.reported
            for name in site.names {
                let missing = try await Self.missing(reported, at: name, of: site)
                if !missing.isEmpty { return Violation(kind: .missing, evidence: "\(name) lacks \(Self.list(missing, reported))") }
            }
            return try await compareRows(with: primary)
        } catch { return Violation(kind: .silent, evidence: "\(error)") }
    }

    private func checkWritable(_ primary: String) async throws -> Violation? {
        for name in site.names {
            let isWritable = try await site.run("SELECT @@read_only", on: name, within: .seconds(10)) == [["0"]]
            let probe = try await site.get("/v1/servers/\(name)/primary").status
            if isWritable != (name == primary) || isWritable != (probe == 200) {
                return Violation(kind: .writable, evidence: "\(primary) is the primary; \(name): writable \(isWritable), /primary \(probe)")
            }
        }
        return nil
    }

    /// Commits the XA transactions whose clients have lost their connection, as a transaction manager does.
    private func finishPrepared(at primary: String) async throws {
        guard load.clients.waiting(at: primary).isEmpty else { return }
        for row in try await site.run("XA RECOVER", on: primary, within: .seconds(10)) {
            try await site.run("XA COMMIT '\(row[3])'", on: primary, within: .seconds(10))
        }
    }

    private mutating func compareRows(with primary: String) async throws -> Violation? {
        let own = try await state(of: primary)
        if firstBeats == nil { firstBeats = try await beats(at: primary) }
        for name in site.names where name != primary {
            // The event adds rows all the time. So a replica must have those from before, and none that the primary lacks afterwards.
            let copied = try await beats(at: name)
            guard copied.isSuperset(of: firstBeats ?? []), copied.isSubset(of: try await beats(at: primary)) else {
                return Violation(kind: .different, evidence: "\(name) and the primary \(primary) differ in the rows of the event")
            }
            let state = try await state(of: name)
            guard state != own else { continue }
            let tables = Set(Set(state).symmetricDifference(own).map { $0.count == 2 ? $0[0] : "prepared XA transactions" })
            return Violation(kind: .different, evidence: "\(name) and the primary \(primary) differ in \(tables.sorted())")
        }
        return nil
    }

    private func beats(at name: String) async throws -> Set<Int> { try await Self.numbers(in: "shop.beats", at: name, of: site) }

    /// A digest of each table, and the prepared XA transactions. CHECKSUM TABLE would also see how a JSON value is stored.
    private func state(of name: String) async throws -> [[String]] {
        let digests = FieldWorkload.tables.map { table, columns in
            "SELECT '\(table)', CONCAT(COUNT(*), ' ', IFNULL(SUM(CRC32(CONCAT_WS(' ', \(columns)))), 0)) FROM \(table)"
        }
        let rows = try await site.run((digests + ["XA RECOVER"]).joined(separator: "; "), on: name, within: .seconds(10))
        return rows.sorted { $0.lexicographicallyPrecedes($1) }
    }

    // MARK: - Reported commits

    /// The numbers in one ledger of a server.
    static func numbers(in ledger: String, at name: String, of site: Site) async throws -> Set<Int> {
        do {
            return Set(try await site.run("SELECT id FROM \(ledger)", on: name, within: .seconds(10)).compactMap { Int($0[0]) })
        } catch let error as CommandFailed where error.description.contains("42S02") {
            // The table does not exist.
            return []
        }
    }

    private static func missing(_ reported: [Int: String], at name: String, of site: Site) async throws -> Set<Int> {
        var missing: Set<Int> = []
        for ledger in FieldWorkload.ledgers {
            missing.formUnion(Set(reported.keys).subtracting(try await numbers(in: ledger, at: name, of: site)))
        }
        return missing
    }

    /// Looks for reported commits that no server has. It finds none if a server does not answer.
    func loss() async -> Violation? {
        let reported = load.clients.reported
        var lost = Set(reported.keys)
        for name in site.names { lost.formIntersection((try? await Self.missing(reported, at: name, of: site)) ?? []) }
        return lost.isEmpty ? nil : Violation(kind: .lost, evidence: Self.list(lost, reported))
    }

    private static func list(_ numbers: Set<Int>, _ reported: [Int: String]) -> String {
        let servers = Set(numbers.compactMap { reported[$0] }).sorted().joined(separator: " and ")
        return "\(numbers.count) commits that \(servers) reported, first \(numbers.sorted().prefix(4))"
    }
}
