import Common
import Glibc
import NodeBase
import NodeConsensus
import Synchronization

/// Reports to systemd, or to another service manager that started this process, whether the node is ready and what it does.
///
///     ServiceManager.shared?.report(role, isReady: true)    // systemctl status: "follower of n1"
///
/// Each report is a datagram with lines such as `READY=1`, for the socket that `NOTIFY_SOCKET` names: see sd_notify(3).
final class ServiceManager: Sendable {
    /// Nil if no service manager waits for reports.
    static let shared = getenv("NOTIFY_SOCKET").flatMap { ServiceManager(socket: String(cString: $0)) }

    private static let maxStatusBytes = 1000
    private static let stop = "STOPPING=1\nSTATUS=stopping"

    /// A `sockaddr_un` without the unused end of its path.
    private let address: [UInt8]
    /// The last report that was sent.
    private let last = Mutex("")

    /// - Parameter name: a path, or `@` and the name of an abstract socket.
    /// - Returns: nil for any other kind of address.
    init?(socket name: String) {
        var name = Array(name.utf8)
        guard let first = name.first, name.count < MemoryLayout.size(ofValue: sockaddr_un().sun_path) else { return nil }
        switch first {
        case UInt8(ascii: "/"): break
        case UInt8(ascii: "@"): name[0] = 0
        default: return nil
        }
        address = withUnsafeBytes(of: sa_family_t(AF_UNIX)) { Array($0) } + name
    }

    func report(_ role: Consensus.Role, isReady: Bool) {
        let status =
            if role.isLeader { "leader" } else if let name = role.leaderName { "follower of \(name)" } else { "waiting for a leader" }
        report(status, isReady: isReady)
    }

    /// - Parameter status: one line for people.
    func report(_ status: String, isReady: Bool) {
        // A line break would begin another field, and the text may come from another node.
        let status = "STATUS=" + TerminalText.escaped(status, upTo: Self.maxStatusBytes)
        send(isReady ? "READY=1\n" + status : status)
    }

    /// Reports that the node is stopping. Later reports are not sent.
    func reportStop() { send(Self.stop) }

    /// Reports the phase of a start until `body` ends.
    static func reporting<Result>(_ phase: Reloadable<StartPhase>, while body: () async throws -> Result) async rethrows -> Result {
        let reports = shared.map { manager in
            Task {
                while !Task.isCancelled {
                    // The other phases wait for other members or for a person. That must stop neither a boot nor a package's update.
                    manager.report(phase.value.fullMessage, isReady: !phase.value.isShort)
                    try await Task.sleep(for: .seconds(1))
                }
            }
        }
        defer { reports?.cancel() }
        return try await body()
    }

    /// Sends a report if it differs from the last one. This never waits: if the socket is full, the caller's next report is sent.
    private func send(_ text: String) {
        last.withLock { last in
            guard text != last, last != Self.stop else { return }
            let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
            guard descriptor >= 0 else { return }
            defer { close(descriptor) }
            let bytes = Array(text.utf8)
            let count = address.withUnsafeBytes { address in
                sendto(
                    descriptor, bytes, bytes.count, Int32(MSG_DONTWAIT | MSG_NOSIGNAL),
                    address.assumingMemoryBound(to: sockaddr.self).baseAddress, socklen_t(address.count))
            }
            if count == bytes.count { last = text }
        }
    }
}
