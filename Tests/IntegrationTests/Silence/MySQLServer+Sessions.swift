import Synchronization
import TestSupport

extension MySQLServer {
    /// What a backup program holds during the whole backup.
    static let backupLock = "LOCK INSTANCE FOR BACKUP"
    static let globalReadLock = "FLUSH TABLES WITH READ LOCK"

    /// Runs statements in a session that stays open while `body` runs, and so keeps its locks and its transaction.
    ///
    /// - Parameter patience: if given, `body` begins after this time at the latest, also if the statements still wait or have failed.
    func withSession(
        _ sql: String, patience: Duration? = nil, isolation: isolated (any Actor)? = #isolation, during body: () async throws -> Void
    ) async throws {
        let mark = "/* session \(UInt32.random(in: .min ... .max)) */"
        let session = Ending()
        Task { [port, space] in
            _ = try? await Self.run("\(mark) \(sql); DO \(mark) SLEEP(600)", at: port, from: space, within: .seconds(600))
            session.isOver.store(true, ordering: .relaxed)
        }
        let result: Result<Void, any Error>
        do {
            do {
                try await eventually("\(sql) at \(name)", within: patience ?? .seconds(120)) {
                    try await !sessions(running: "DO \(mark)").isEmpty
                }
            } catch  where patience != nil {}
            result = .success(try await body())
        } catch { result = .failure(error) }
        try await eventually("the session at \(name) to end") {
            if session.isOver.load(ordering: .relaxed) { return true }
            for id in try await sessions(running: mark) { try await execute("KILL \(id)", within: .seconds(2)) }
            return false
        }
        try result.get()
    }

    /// The IDs of the other sessions whose statement has this text.
    func sessions(running text: String) async throws -> [String] {
        let sql = "SELECT id FROM information_schema.processlist WHERE LOCATE('\(text)', info) AND id <> CONNECTION_ID()"
        return try await query(sql, within: .seconds(2)).map { $0[0] }
    }
}

private final class Ending: Sendable {
    let isOver = Atomic(false)
}
