import Common

/// Finds the triggers, routines, events and views of one database, or the accounts, that replicas lack. They have no rows, so a missing
/// one is only a note.
final class ObjectComparison {
    /// After this many failures, the pass goes on to the tables.
    private static let maxFailures = 3

    /// Empty for the accounts.
    let database: String
    private let primary: ComparedServer
    private let replicas: [Round.Parties]
    /// Nil until the objects are listed.
    private var inquiries: [Inquiry]?
    private var failureCount = 0
    private var failure: String?
    /// Why the objects could not be compared, as a clause; nil if they could.
    var unproven: String? { failure ?? (inquiries?.contains { $0.unproven != nil } == true ? "they keep changing" : nil) }

    init(in database: String, primary: ComparedServer, replicas: [Round.Parties]) {
        (self.database, self.primary, self.replicas) = (database, primary, replicas)
    }

    var isDone: Bool { inquiries?.allSatisfy { $0.doubtCount == 0 } == true }

    /// By the replica's `server_uuid`: "trigger shop.audit".
    var missing: [(serverUUID: String, objects: [String])] {
        zip(replicas, inquiries ?? []).map { parties, inquiry in
            (parties.replica.serverUUID, inquiry.differences.filter { $0.kind == .missing }.map { $0.key.joined(separator: " ") })
        }
    }

    /// Takes a step, and returns false if it only waits for a server.
    ///
    /// - Throws: only ``ComparisonFailure/lost(server:_:)``.
    func advance() throws(ComparisonFailure) -> Bool {
        do {
            guard let count = inquiries?.count else {
                try list()
                return true
            }
            var hasWorked = false
            for index in 0..<count where try inquiries?[index].advance() == true { hasWorked = true }
            return hasWorked
        } catch {
            if case .lost = error { throw error }
            failureCount += 1
            inquiries = failureCount < Self.maxFailures ? nil : []
            if inquiries != nil { failure = error.cause.reason }
            return true
        }
    }

    private func list() throws(ComparisonFailure) {
        let own = try Catalog.objects(in: database, at: primary)
        var all: [Inquiry] = []
        for parties in replicas where !own.isEmpty {
            let theirs = Set(try Catalog.objects(in: database, at: parties.replica))
            all.append(Inquiry(about: .objects(in: database), parties))
            all[all.count - 1].add(own.filter { !theirs.contains($0) })
        }
        inquiries = all
    }
}
