import Glibc
import Synchronization

/// The system calls of a ``FolderStore``.
///
/// The root is never created. If it is missing, its file system may not be mounted, and objects would go to the wrong disk.
struct Folder: Sendable {
    /// The folder below the root in which objects are written. Listings leave it out, like all names that begin with a dot.
    static let unfinished = ".unfinished"
    /// A file there that has not grown for so long was left by a writer that died. The clocks of the machines may differ.
    static let abandonedSeconds = 24 * 3600

    /// The device and the inode of the root when a read or a listing last found an object; nil if none has.
    private final class KnownRoot: Sendable {
        let identity = Mutex<Identity?>(nil)
    }

    private struct Identity: Equatable {
        let device: dev_t
        let inode: ino_t
    }

    let root: String
    private let known = KnownRoot()

    init(root: String) { self.root = root }

    private var identity: Identity? {
        var status = stat()
        return stat(root, &status) == 0 ? Identity(device: status.st_dev, inode: status.st_ino) : nil
    }

    /// A writer reads an object to see that the file system is mounted. An unmount just after that must not send its upload to the wrong disk.
    ///
    /// - Throws: `unavailable` if the root is another directory now, in which no object was found yet.
    private func checkRoot() throws(StoreError) {
        guard let seen = known.identity.withLock({ $0 }), let identity, identity != seen else { return }
        throw StoreError(.unavailable, "the directory \(root) was unmounted or replaced since its last object was read")
    }

    func read(_ name: String, _ range: ObjectRange) throws(StoreError) -> ObjectPart {
        try ObjectNames.check(name)
        let identity = identity
        let path = root + "/" + name
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure("read", path) }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw failure("read", path) }
        guard status.st_mode & S_IFMT == S_IFREG else { throw StoreError(.notFound, "\(path) is not a file") }
        let offsets = range.offsets(inObjectOf: UInt64(status.st_size))
        var bytes = [UInt8](repeating: 0, count: offsets.count)
        var done = 0
        while done < offsets.count {
            // Writing into a slice of the array would copy it twice.
            let count = bytes.withUnsafeMutableBytes {
                pread(descriptor, $0.baseAddress?.advanced(by: done), $0.count - done, Int(offsets.lowerBound) + done)
            }
            guard count != 0 else { throw StoreError(.changed, "\(path) was truncated while it was being read") }
            if count > 0 { done += count } else if errno != EINTR { throw failure("read", path) }
        }
        known.identity.withLock { $0 = identity }
        let version = "\(status.st_ino)-\(status.st_size)-\(status.st_mtim.tv_sec).\(status.st_mtim.tv_nsec)"
        return ObjectPart(bytes: bytes, offset: offsets.lowerBound, objectBytes: UInt64(status.st_size), version: version)
    }

    func delete(_ name: String) throws(StoreError) {
        try ObjectNames.check(name)
        guard unlink(root + "/" + name) != 0 else { return }
        let error = failure("delete", root + "/" + name)
        if error.code != .notFound { throw error }
    }

    func list(_ query: ListQuery) throws(StoreError) -> ObjectListing {
        let start = query.prefix.lastIndex(of: "/").map { String(query.prefix[...$0]) } ?? ""
        if !start.isEmpty { try ObjectNames.check(String(start.dropLast())) }
        let identity = identity
        var listing = ObjectListing()
        var last: String?
        let isComplete = try walk(start, query) { name, status in
            guard listing.objects.count + listing.folders.count < min(query.limit, ListQuery.pageNames) else { return false }
            if let status {
                listing.objects.append(
                    .init(name: name, bytes: UInt64(status.st_size), modifiedAt: UInt64(clamping: status.st_mtim.tv_sec)))
            } else {
                listing.folders.append(name)
            }
            last = name
            return true
        }
        if last != nil { known.identity.withLock { $0 = identity } }
        if !isComplete { listing.next = last }
        return listing
    }

    /// Calls `visit` for the query's names below a folder, in order, until it returns false. A folder comes without a status.
    ///
    /// - Returns: whether all names were visited.
    private func walk(_ folder: String, _ query: ListQuery, visit: (String, stat?) -> Bool) throws(StoreError) -> Bool {
        let after = query.startAfter ?? ""
        var names: [String] = []
        try visitEntries(of: folder, withFilesAfter: after.hasPrefix(folder) ? String(after.dropFirst(folder.count)) : "") { name in
            if name.hasPrefix(query.prefix), ObjectNames.precedes(after, name) || name.hasSuffix("/") && after.hasPrefix(name) {
                names.append(name)
            }
            return true
        }
        // The names are ASCII, so this is the order of their bytes.
        for name in names.sorted() {
            if !name.hasSuffix("/") {
                var status = stat()
                if stat(root + "/" + name, &status) == 0 {
                    guard visit(name, status) else { return false }
                } else if errno != ENOENT {
                    throw failure("read", root + "/" + name)
                }
            } else if !query.groupsFolders {
                guard try walk(name, query, visit: visit) else { return false }
            } else if ObjectNames.precedes(after, name), try !isEmpty(name) {
                guard visit(name, nil) else { return false }
            }
        }
        return true
    }

    /// Whether there is no object below a folder.
    private func isEmpty(_ folder: String) throws(StoreError) -> Bool {
        try visitEntries(of: folder) { name throws(StoreError) in name.hasSuffix("/") ? try isEmpty(name) : false }
    }

    /// Calls `visit` for the whole names in a folder, in any order, until it returns false. Those of folders end with a slash. Names that no object
    /// can have are left out, such as `lost+found`.
    ///
    /// - Parameters:
    ///   - folder: empty, or a name with a slash at its end.
    ///   - start: files up to this name in the folder may be left out. The leader asks for the newest of thousands, once for each segment.
    /// - Returns: whether all names were visited.
    @discardableResult
    private func visitEntries(of folder: String, withFilesAfter start: String = "", _ visit: (String) throws(StoreError) -> Bool)
        throws(StoreError) -> Bool
    {
        guard let directory = opendir(root + "/" + folder) else {
            let error = failure("list", root + "/" + folder)
            if error.code == .notFound { return true }
            throw error
        }
        defer { closedir(directory) }
        let start = Array(start.utf8CString)
        // A key path would be made again for each entry.
        let nameOffset = MemoryLayout<dirent>.offset(of: \.d_name) ?? 0
        while true {
            errno = 0
            guard let entry = readdir(directory) else { break }
            let text = (UnsafeRawPointer(entry) + nameOffset).assumingMemoryBound(to: CChar.self)
            let type = Int(entry.pointee.d_type)
            if type == DT_REG, strcmp(text, start) <= 0 { continue }
            let name = String(cString: text)
            guard ObjectNames.isValid(name) else { continue }
            let isFolder = type == DT_DIR || type != DT_REG && Self.isFolder(root + "/" + folder + name)
            guard try visit(folder + name + (isFolder ? "/" : "")) else { return false }
        }
        guard errno == 0 else { throw failure("list", root + "/" + folder) }
        return true
    }

    /// Creates the folders of a name below the root, durably, and returns the path of the last one.
    func createFolders(of name: String) throws(StoreError) -> String {
        try checkRoot()
        var path = root
        for part in name.split(separator: "/").dropLast() {
            let parent = path
            path += "/" + part
            if mkdir(path, 0o750) == 0 { try sync(folder: parent) } else if errno != EEXIST { throw failure("create", path) }
        }
        return path
    }

    func sync(folder path: String) throws(StoreError) {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure("sync", path) }
        defer { close(descriptor) }
        // Some file systems of networks cannot sync a folder, and need not.
        guard fsync(descriptor) == 0 || errno == EINVAL else { throw failure("sync", path) }
    }

    /// Deletes the files of writers that died. A failure only costs space.
    func removeAbandoned() {
        _ = try? visitEntries(of: Self.unfinished + "/") { name in
            var status = stat()
            if stat(root + "/" + name, &status) == 0, status.st_mtim.tv_sec < time(nil) - Self.abandonedSeconds {
                unlink(root + "/" + name)
            }
            return true
        }
    }

    /// The error for `errno`.
    func failure(_ verb: String, _ path: String, number: Int32 = errno) -> StoreError {
        let message = "cannot \(verb) \(path): \(String(cString: strerror(number)).lowercased())"
        switch number {
        case ENOENT, ENOTDIR:
            guard Self.isFolder(root) else { return StoreError(.noBucket, "the directory \(root) does not exist; create or mount it") }
            return StoreError(.notFound, "\(path) does not exist")
        case EROFS: return StoreError(.denied, message + "; a systemd service needs the directory in ReadWritePaths")
        case EACCES, EPERM: return StoreError(.denied, message)
        case ENOSPC, EDQUOT: return StoreError(.full, message)
        case EIO, ESTALE, ETIMEDOUT, ENOTCONN, EHOSTDOWN, EMFILE, ENFILE: return StoreError(.unavailable, message)
        default: return StoreError(.refused, message)
        }
    }

    private static func isFolder(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }
}

/// A file that gets an object's name when it is complete and durable.
final class UnfinishedObject: Sendable {
    private enum State {
        case new
        case open(Int32)
        case ended
    }

    private let name: String
    private let folder: Folder
    private let temporaryName = Folder.unfinished + "/" + String(UInt64.random(in: 0 ... .max), radix: 16)
    private let state = Mutex(State.new)

    init(name: String, in folder: Folder) {
        self.name = name
        self.folder = folder
    }

    private var temporaryPath: String { folder.root + "/" + temporaryName }

    /// Writes and syncs the bytes. After the last ones, the file gets its name.
    func append(_ bytes: [UInt8], isLast: Bool) throws(StoreError) {
        let path = folder.root + "/" + name
        try state.withLock { state throws(StoreError) in
            if case .new = state { state = .open(try create()) }
            guard case .open(let descriptor) = state else { throw .cancelled }
            var done = 0
            while done < bytes.count {
                let count = bytes[done...].withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
                if count >= 0 { done += count } else if errno != EINTR { throw folder.failure("write", path) }
            }
            guard fsync(descriptor) == 0 else { throw folder.failure("write", path) }
            guard isLast else { return }
            // A mounted bucket sends the file when it is closed, and reports a failure only then.
            state = .ended
            guard close(descriptor) == 0 else { throw folder.failure("write", path) }
            let parent = try folder.createFolders(of: name)
            guard rename(temporaryPath, path) == 0 else { throw folder.failure("write", path) }
            try folder.sync(folder: parent)
        }
    }

    func remove() {
        state.withLock { state in
            defer { state = .ended }
            // There is no file yet. In a folder that hangs, each refused upload would leave one more thread here.
            if case .new = state { return }
            if case .open(let descriptor) = state { close(descriptor) }
            unlink(temporaryPath)
        }
    }

    private func create() throws(StoreError) -> Int32 {
        _ = try folder.createFolders(of: temporaryName)
        folder.removeAbandoned()
        let descriptor = open(temporaryPath, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o640)
        guard descriptor >= 0 else { throw folder.failure("create", temporaryPath) }
        return descriptor
    }
}
