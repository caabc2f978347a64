import Common
import Glibc
import LogFormat
import LogStore
import Raft

/// The node of a data directory, as far as the directory shows it. A follower cannot record that it lags, because it does not know.
enum DirectoryOwner {
    /// A running node that was elected in its latest term, or the only member of its cluster. No other node has newer transactions.
    case leader
    /// A follower, or a stopped node.
    case otherNode
    /// The directory has no lock file, like a backup.
    case nobody

    private static let maxLockListBytes: Int = 16 << 20

    init(of directory: String) {
        var lock = stat()
        guard stat("\(directory)/lock", &lock) == 0 else {
            self = .nobody
            return
        }
        guard let log = try? StoredLog(directory: directory).recovered(), let state = log.state else {
            self = .otherNode
            return
        }
        let id = MemberID(name: log.identity.name, incarnation: log.identity.incarnation)
        let isElected = log.hardState.vote == id.rawValue && state.term == log.hardState.term
        self = state.membership.members.count == 1 || isElected && Self.isLocked(inode: lock.st_ino) ? .leader : .otherNode
    }

    /// Asks the kernel. An attempt to take the lock could make a starting node fail.
    private static func isLocked(inode: ino_t) -> Bool {
        let locks = (try? ShortFile.readString("/proc/locks", maxBytes: maxLockListBytes)) ?? ""
        return locks.split(separator: "\n").contains { $0.contains("FLOCK") && $0.contains(":\(inode) ") }
    }
}
