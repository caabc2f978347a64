import Glibc

/// Shows the tools that the node of a data directory leads right now, so that no other node has newer transactions.
///
/// The files cannot show that: a node that has lost an election, or a leader that is cut off, has stored the same vote and term as the
/// leader. The sign is a shared record lock on the directory's lock file. It ends with the process, and a test of it disturbs nobody.
package final class LeaderLock: Sendable {
    /// `F_OFD_GETLK` and `F_OFD_SETLK` of `fcntl.h`, which Swift does not import. Such a lock survives the closing of other descriptors.
    private static let testLock: Int32 = 36
    private static let setLock: Int32 = 37

    private let descriptor: Int32

    /// If the lock file cannot be opened, the lock never counts as held. The tools then refuse instead of missing transactions.
    package init(directory: String) { descriptor = open(DataDirectory(path: directory).lock, O_RDONLY | O_CLOEXEC) }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// Takes or releases the lock, without waiting.
    package func set(isHeld: Bool) {
        var request = Self.request(isHeld ? F_RDLCK : F_UNLCK)
        _ = fcntl(descriptor, Self.setLock, &request)
    }

    /// Whether another instance holds the lock, usually in the node's process.
    package var isHeldElsewhere: Bool {
        var request = Self.request(F_WRLCK)
        return fcntl(descriptor, Self.testLock, &request) == 0 && request.l_type == F_RDLCK
    }

    private static func request(_ type: Int32) -> flock {
        flock(l_type: Int16(type), l_whence: Int16(SEEK_SET), l_start: 0, l_len: 0, l_pid: 0)
    }
}
