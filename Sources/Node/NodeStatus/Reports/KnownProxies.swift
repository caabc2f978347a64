import ClusterAPI
import LogFormat
import MySQLClient
import MySQLWire
import NIOCore
import NodeFailover
import Synchronization

/// The last poll of each `kingbus-ctl proxy`, at this node or at another member. The status lists the proxies, and raises an alert for one
/// that has stopped polling or whose clients are refused. Any thread may use it. The members exchange this list in their reports. So a node
/// knows a proxy that reaches only other nodes, and gets the list back after a restart. The list is not in the cluster log, because a
/// client with only a read token must not make the log grow.
package final class KnownProxies: Sendable {
    /// A proxy's last poll, in a member's report.
    package struct Contact: Codable, Hashable, Sendable {
        var sender: RoutingQuery.Sender
        var epoch: UInt64
        var ageMilliseconds: UInt32
    }

    private struct Entry {
        var sender: RoutingQuery.Sender
        var epoch: UInt64
        var at: NIODeadline
        /// When this node first heard of this process, and when it last got a poll of it directly.
        var knownSince: NIODeadline?
        var polledAt: NIODeadline?

        /// For polls of the same proxy process, the sequence number decides, because a delayed report makes a poll look newer than it is.
        func isNewer(than other: Entry) -> Bool { sender.run == other.sender.run ? sender.sequence > other.sender.sequence : at > other.at }
    }

    /// A proxy counts as lost after this time without a poll. It polls each node every two seconds, with a timeout of five.
    static let pollTimeout = TimeAmount.seconds(15)
    /// A proxy that has stopped without a word must not look as if it polled only some nodes.
    private static let livelyTime: TimeAmount = .seconds(5)
    /// A proxy is forgotten after this time. Its host may be gone permanently.
    static let maxAge = TimeAmount.hours(1)
    /// Beyond this number, stopped proxies are forgotten first, and then the proxies with the oldest polls.
    static let maxCount = 256

    private let entries = Mutex<[String: Entry]>([:])

    /// Records a proxy's poll of this node.
    package func recordPoll(_ sender: RoutingQuery.Sender, epoch: UInt64, at now: NIODeadline = .now()) {
        merge([Entry(sender: sender, epoch: epoch, at: now, polledAt: now)])
    }

    /// Records the polls that another member has reported.
    package func recordReported(_ contacts: [Contact], at now: NIODeadline = .now()) {
        guard !contacts.isEmpty else { return }
        merge(contacts.map { Entry(sender: $0.sender, epoch: $0.epoch, at: now - .milliseconds(Int64($0.ageMilliseconds))) })
    }

    private func merge(_ new: [Entry]) {
        entries.withLock { entries in
            for entry in new {
                let known = entries[entry.sender.name]
                var newer = known.flatMap { entry.isNewer(than: $0) ? nil : $0 } ?? entry
                newer.knownSince = known?.sender.run == newer.sender.run ? known?.knownSince : entry.at
                newer.polledAt = entry.polledAt ?? known?.polledAt
                entries[entry.sender.name] = newer
            }
            guard entries.count > Self.maxCount else { return }
            func rank(_ entry: Entry) -> (Int, NIODeadline) { (entry.sender.isStopping ? 0 : 1, entry.at) }
            for entry in entries.values.sorted(by: { rank($0) < rank($1) }).dropLast(Self.maxCount) { entries[entry.sender.name] = nil }
        }
    }

    private func recent(at now: NIODeadline) -> [Entry] {
        entries.withLock { $0.values.filter { now - $0.at < Self.maxAge } }.sorted { $0.sender.name < $1.sender.name }
    }

    /// The list for this node's report. It includes stopped proxies, because another member may have missed their last poll.
    func contacts(at now: NIODeadline = .now()) -> [Contact] {
        recent(at: now).map {
            Contact(sender: $0.sender, epoch: $0.epoch, ageMilliseconds: UInt32(clamping: (now - $0.at).nanoseconds / 1_000_000))
        }
    }

    /// The proxies that have not stopped, ordered by name.
    func statuses(at now: NIODeadline = .now()) -> [ProxyStatus] {
        recent(at: now).filter { !$0.sender.isStopping }.map {
            ProxyStatus(
                name: $0.sender.name, epoch: $0.epoch, silentSeconds: UInt64(clamping: (now - $0.at).nanoseconds / 1_000_000_000),
                following: now - $0.at < Self.pollTimeout)
        }
    }

    /// The names of the proxies that poll this node itself.
    func polling(at now: NIODeadline = .now()) -> [String] {
        recent(at: now).filter { $0.polledAt.map { now - $0 < Self.pollTimeout } == true }.map(\.sender.name)
    }

    /// The names of the proxies that poll any node, and have had the time to find all.
    func established(at now: NIODeadline = .now()) -> [String] {
        recent(at: now).filter { entry in
            !entry.sender.isStopping && now - entry.at < Self.livelyTime && entry.at - (entry.knownSince ?? entry.at) > Self.pollTimeout
        }.map(\.sender.name)
    }

    func alerts(at now: NIODeadline = .now()) -> [AlertAnswer] { timeoutAlerts(at: now) + refusalAlerts(at: now) }

    /// An alert for each proxy to which a server sends an error instead of a greeting, or which has no open file left for a client.
    private func refusalAlerts(at now: NIODeadline) -> [AlertAnswer] {
        recent(at: now).filter { !$0.sender.isStopping && now - $0.at < Self.pollTimeout }.compactMap { entry in
            guard let refusals = entry.sender.refusals?.sorted(by: { $0.key < $1.key }), !refusals.isEmpty else { return nil }
            let causes = refusals.map { Self.cause(of: ErrorCode(rawValue: $0.value), at: $0.key) }
            return AlertAnswer(
                code: .proxyRefused, subject: entry.sender.name,
                message: "connections through the proxy \(entry.sender.name) are refused: \(causes.map(\.text).joined(separator: "; "))",
                hint: causes.map(\.hint).joined(separator: " "))
        }
    }

    private static func cause(of code: ErrorCode, at server: String) -> (text: String, hint: String) {
        guard server != RoutingQuery.Sender.itself else {
            return (
                "the proxy has reached its limit of open files",
                "Raise LimitNOFILE for the proxy and restart it, or use smaller pools. Each client needs two open files."
            )
        }
        return switch code {
        case .hostBlocked: ("\(server) has blocked the proxy's host (max_connect_errors)", ConnectErrors.remedy.hint(at: server))
        case .tooManyConnections: ("\(server) has too many connections", "Raise max_connections on \(server), or use smaller pools.")
        default: ("\(server) returns error \(code.rawValue)", "Check that \(server) has an account for the proxy's host.")
        }
    }

    /// An alert for each proxy that no longer polls, and has not announced that it stops.
    private func timeoutAlerts(at now: NIODeadline) -> [AlertAnswer] {
        statuses(at: now).filter { !$0.following }.map { proxy in
            AlertAnswer(
                code: .proxySilent, subject: proxy.name,
                message: "the proxy \(proxy.name) has not polled any node for \(proxy.silentSeconds) s; if it is still running, it "
                    + "learns of primary changes after epoch \(proxy.epoch) only from the MySQL servers, and uses no replicas",
                hint: "Check that the proxy is running and can reach the nodes' admin ports. If the tokens or the CA have changed, install "
                    + "the new client.bundle on its host. If the host is gone, this alert clears after an hour.")
        }
    }
}
