import Common
import Glibc
import Job
import MySQLClient
import MySQLWire
import Terminal

/// Pauses a repair while one of the replicas that the user has named lags, is stopped, or does not answer.
final class ReplicaLag {
    private static let maxLagSeconds = 5
    private static let probeMilliseconds: UInt64 = 1000
    private static let answerMilliseconds: UInt64 = 10_000

    private var replicas: [(url: String, connection: Target?)] = []
    private let passwordFile: String?
    private let logLine: (LogLevel, String) -> Void
    private var nextProbe = MonotonicTime.now

    /// - Throws: if a server cannot be asked, or is not a replica.
    init(_ urls: [String], passwordFile: String?, logLine: @escaping (LogLevel, String) -> Void) throws(ToolError) {
        self.passwordFile = passwordFile
        self.logLine = logLine
        for url in urls {
            let replica = try connect(to: url)
            _ = try Self.problem(of: replica)
            replicas.append((url, replica))
        }
    }

    private func connect(to url: String) throws(ToolError) -> Target {
        let replica = try Target(url, passwordFile: passwordFile, writerZone: nil) { _ in }
        replica.session.connection.answerTimeoutMilliseconds = Self.answerMilliseconds
        return replica
    }

    /// Nil if the replica keeps up.
    private static func problem(of replica: Target) throws(ToolError) -> String? {
        let status: ResultSet
        do { status = try replica.query(replica.isMariaDB ? "SHOW ALL SLAVES STATUS" : "SHOW REPLICA STATUS") } catch {
            guard replica.session.lastRefusal == .syntax else { throw error }
            status = try replica.query("SHOW SLAVE STATUS")
        }
        guard !status.rows.isEmpty, let column = status.columns.firstIndex(where: { $0.name.hasPrefix("Seconds_Behind_") }) else {
            throw ToolError(.usage, file: "--replica", "\(replica.name) is not a replica")
        }
        let lags = status.rows.indices.map { status.text(row: $0, column: column).flatMap { Int($0) } }
        guard let lag = lags.compactMap(\.self).max() else { return "\(replica.name) is not replicating" }
        return lag > maxLagSeconds ? "\(replica.name) lags by \(lag) s" : nil
    }

    private func probe() -> String? {
        for index in replicas.indices {
            do throws(ToolError) {
                let replica = if let known = replicas[index].connection { known } else { try connect(to: replicas[index].url) }
                replicas[index].connection = replica
                if let problem = try Self.problem(of: replica) { return problem }
            } catch {
                replicas[index].connection = nil
                return "\(error)"
            }
        }
        return nil
    }

    /// Returns when all replicas keep up, or after Ctrl-C. The caller must not hold locks.
    func wait() {
        guard !replicas.isEmpty, MonotonicTime.now >= nextProbe else { return }
        var isPaused = false
        while !StopSignals.areCaught, let problem = probe() {
            if !isPaused { logLine(.notice, "paused because \(problem); to ignore this replica, run the command again without --replica") }
            isPaused = true
            usleep(UInt32(Self.probeMilliseconds * 1000))
        }
        if isPaused, !StopSignals.areCaught { logLine(.notice, "the replicas have caught up") }
        nextProbe = .inMilliseconds(Self.probeMilliseconds)
    }
}
