import ClusterAPI
import Common
import Job

/// Removes the transactions that only a crashed primary has, before the server starts again. With them, it could not replicate from the
/// cluster.
///
/// First the cluster records which transactions may be cut, and then they are cut from the file. So this can be interrupted at any point,
/// and repeated. When the server has started, the cluster checks whether the server still has these transactions.
struct BinlogTrim {
    /// The servers as a node sees them.
    typealias Servers = () async throws(ToolError) -> ServersAnswer
    /// Asks the leader what can be cut from the binary log of the server with this name.
    typealias Claim = (String, BinlogContent) async throws(ToolError) -> TrimAnswer

    struct Result: Encodable, Hashable {
        /// The transactions that were cut.
        var gtidSet = ""
        /// The file that has them now; nil if nothing was cut.
        var keptIn: String?
        /// Why nothing was cut; nil if something was.
        var reason: String?
        /// Whether a person should know the reason.
        var needsAttention = false

        enum CodingKeys: String, CodingKey {
            case gtidSet = "gtid_set"
            case keptIn = "kept_in"
            case reason
        }
    }

    let directory: String
    let index: String?
    /// How long to wait for the network after a boot, and for a failover after a crash. The unit of MySQL waits meanwhile.
    var timeout: Duration = .zero

    /// - Throws: ``ToolError`` if the server's files cannot be used. The server can start in any case.
    func run(servers: Servers, claim: Claim) async throws -> Result {
        let stopped = try StoppedServer.open(directory)
        // The server must not start before this is done.
        defer { withExtendedLifetime(stopped) {} }
        let binlog = try CrashedBinlog(try stopped.lastBinlog(index: index))
        guard binlog.head.isInUse else { return Result(reason: "the server was shut down cleanly") }
        guard try !stopped.hasBypassMark else {
            return Result(
                reason: "the server was marked by kingbus-ctl bypass, so its last commits may have been confirmed to clients",
                needsAttention: true)
        }
        guard let earlier = binlog.head.earlier else {
            return Result(reason: "\(binlog.path) does not list the GTIDs of earlier files", needsAttention: true)
        }
        let errant: GTIDSet
        let answer: TrimAnswer
        do throws(ToolError) {
            guard
                let server = try await settled(servers, for: stopped.serverUUID).servers.first(where: {
                    $0.serverUUID == stopped.serverUUID
                })
            else {
                return Result(reason: "the server is not registered (see kingbus-ctl servers add)", needsAttention: true)
            }
            let content = BinlogContent(gtidSet: "\(binlog.transactions)", earlierGTIDSet: "\(earlier)")
            answer = try await claim(server.name, content)
            errant = try Self.set(answer)
        } catch {
            // A refusal is normal: most servers that start were not the primary.
            return Result(reason: "\(error)", needsAttention: error.code != .failure)
        }
        guard !errant.isEmpty else { return Result(reason: "the cluster has all of the server's transactions") }
        if let reason = try binlog.reasonToKeep(errant, answeredAt: answer.answeredAt) {
            return Result(reason: reason, needsAttention: true)
        }
        return Result(gtidSet: "\(errant)", keptIn: try binlog.trim(errant, keepingIn: stopped.directory))
    }

    /// The servers, as soon as a node answers and no automatic failover away from this server is due.
    private func settled(_ servers: Servers, for serverUUID: String) async throws(ToolError) -> ServersAnswer {
        let deadline = Deadline(after: timeout, pollingEvery: .milliseconds(500))
        while true {
            do throws(ToolError) {
                let answer = try await servers()
                let isPrimary = answer.servers.contains { $0.serverUUID == serverUUID && $0.name == answer.primary.server }
                let isDue = answer.automatic && answer.paused == nil && answer.next != nil && (isPrimary || answer.primary.server == nil)
                guard isDue, await deadline.pause() else { return answer }
            } catch { guard error.isTemporary, await deadline.pause() else { throw error } }
        }
    }

    private static func set(_ answer: TrimAnswer) throws(ToolError) -> GTIDSet {
        do throws(CodecError) { return try GTIDSet(parsing: answer.gtidSet) } catch {
            throw ToolError(.failure, "the cluster's response is not a GTID set: \(error.reason)")
        }
    }
}
