import Glibc

/// What the file system reports about a file. For a symbolic link, this is about its target.
///
/// It has no time of the last status change. Kubernetes sets the same mode and owner again and again, and each time that would look like a
/// new file.
package struct FileState: Hashable, Sendable {
    package var owner: uid_t
    var group: gid_t
    /// The kind of the file and its permissions.
    package var mode: mode_t
    private var device: dev_t = 0
    private var inode: ino_t = 0
    private var byteCount = 0
    private var writtenSeconds = 0
    private var writtenNanoseconds = 0

    package init(owner: uid_t, group: gid_t, mode: mode_t) { (self.owner, self.group, self.mode) = (owner, group, mode) }

    /// Nil if the file is missing or cannot be reached.
    package init?(_ path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        self.init(owner: status.st_uid, group: status.st_gid, mode: status.st_mode)
        (device, inode, byteCount) = (status.st_dev, status.st_ino, status.st_size)
        (writtenSeconds, writtenNanoseconds) = (status.st_mtim.tv_sec, status.st_mtim.tv_nsec)
    }

    /// False for a pipe or a terminal, which can be read only once.
    package var isRegular: Bool { mode & S_IFMT == S_IFREG }

    /// The rule for all files with secrets: only the owner has access, or the owner is root and one of the node's groups may only read.
    ///
    /// - Parameter groups: the groups of this process.
    package func isPrivate(groups: Set<gid_t>) -> Bool {
        // A terminal or a socket stores nothing.
        guard isRegular || mode & S_IFMT == S_IFIFO else { return true }
        let readable: mode_t = owner == 0 && groups.contains(group) ? 0o040 : 0
        return mode & 0o077 & ~readable == 0
    }
}
