import Common
import FoundationEssentials
import Glibc

/// A folder that only the user can enter, for the files of one command. It is removed at the end, also after SIGTERM.
///
/// The command holds a lock on the folder. So the next command can tell the folder of a killed one from that of a running one, and removes it.
final class ScratchFolder {
    private static let prefix = "kingbus-scratch-"
    /// A folder with this file is not removed.
    private static let keptName = "kept"
    private static let hint = "use --temp-dir to specify a directory with enough space"

    /// An absolute path.
    let path: String
    private let lock: Int32

    /// Removes the folders that killed commands of this user have left in `parent`, and makes a new one.
    init(in parent: String) throws(ToolError) {
        guard let resolved = realpath(parent, nil) else { throw .system("cannot use \(parent)", hint: Self.hint) }
        let parent = String(cString: resolved)
        free(resolved)
        Self.removeAbandoned(in: parent)
        while true {
            var template = Array("\(parent)/\(Self.prefix)XXXXXX".utf8CString)
            guard mkdtemp(&template) != nil else { throw .system("cannot create a directory in \(parent)", hint: Self.hint) }
            let path = String(decoding: template.dropLast().map(UInt8.init(truncatingIfNeeded:)), as: UTF8.self)
            let lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            guard lock >= 0 || errno == ENOENT else { throw .system("cannot open \(path)", hint: Self.hint) }
            flock(lock, LOCK_EX)
            // Another command may have removed it before it was locked.
            if access(path, F_OK) == 0 {
                (self.path, self.lock) = (path, lock)
                StopCleanup.change { $0.folders.insert(path) }
                return
            }
            close(lock)
        }
    }

    deinit {
        Self.remove(path)
        StopCleanup.change { [path] in $0.folders.remove(path) }
        close(lock)
    }

    /// The bytes that this user can still write there.
    var freeBytes: UInt64 { Self.freeBytes(at: path) }

    /// The bytes that this user can still write on the disk of a path.
    static func freeBytes(at path: String) -> UInt64 {
        var status = statvfs()
        return statvfs(path, &status) == 0 ? UInt64(status.f_bavail) * UInt64(status.f_frsize) : .max
    }

    /// Leaves the folder to the user.
    func keep() throws(ToolError) {
        let file = open("\(path)/\(Self.keptName)", O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw .system("cannot keep \(path)") }
        StopCleanup.change { $0.folders.remove(path) }
        close(file)
    }

    private static func remove(_ path: String) {
        if access("\(path)/\(keptName)", F_OK) != 0 { try? FileManager.default.removeItem(atPath: path) }
    }

    private static func removeAbandoned(in parent: String) {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? [] where name.hasPrefix(prefix) {
            let lock = open("\(parent)/\(name)", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
            guard lock >= 0 else { continue }
            var status = stat()
            if fstat(lock, &status) == 0, status.st_uid == geteuid(), flock(lock, LOCK_EX | LOCK_NB) == 0 { remove("\(parent)/\(name)") }
            close(lock)
        }
    }
}
