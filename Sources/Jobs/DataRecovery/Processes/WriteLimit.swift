import CLandlock
import Common
import Glibc

/// Starts programs that can change files only below some folders. The kernel enforces that from Linux 5.19 on, if Landlock is enabled. On other
/// kernels they have no limit.
enum WriteLimit {
    /// Version 1 would forbid moving a file to another folder, as RENAME TABLE does.
    static let isEnforced: Bool = kingbus_landlock_version() >= 2

    /// The bits for writing (1), for removing, creating and moving (4 to 13), and from version 3 on for truncating (14).
    private static let accesses: UInt64 = kingbus_landlock_version() >= 3 ? 0x7ff2 : 0x3ff2

    private final class Call: @unchecked Sendable {  // The caller waits while the thread uses it.
        let spawn: () -> Int32
        var result: Int32 = 0

        init(_ spawn: @escaping () -> Int32) { self.spawn = spawn }
    }

    /// - Parameters:
    ///   - folders: those that do not exist are left out.
    ///   - spawn: starts the program, and returns 0 or the number of an error.
    /// - Returns: the same.
    static func start(writingOnlyBelow folders: [String], _ spawn: @escaping () -> Int32) -> Int32 {
        guard isEnforced else { return spawn() }
        let rules = kingbus_landlock_create(accesses)
        guard rules >= 0 else { return errno }
        defer { close(rules) }
        // Programs write to /dev/null, and name their threads in /proc.
        for path in folders + ["/dev", "/proc"] {
            let folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            guard folder >= 0 else { continue }
            defer { close(folder) }
            guard kingbus_landlock_allow(rules, folder, accesses) == 0 else { return errno }
        }
        // A thread can never drop the limit.
        let call = Call(spawn)
        WorkerThread { call.result = kingbus_landlock_restrict(rules) == 0 ? call.spawn() : errno }.join()
        return call.result
    }
}
