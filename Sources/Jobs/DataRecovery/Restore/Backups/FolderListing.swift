import Common
import FoundationEssentials
import Glibc

/// The files of a backup that is a folder. Symbolic links are followed.
enum FolderListing {
    /// Deeper folders are taken for a loop of links.
    private static let maxDepth = 8

    static func names(in path: String) throws(ToolError) -> [String] {
        do { return try FileManager.default.contentsOfDirectory(atPath: path).sorted() } catch {
            throw .system("cannot read the backup \(path)", hint: "run the command as a user who can read the backup")
        }
    }

    /// A file, or all files below a folder, with their sizes in bytes.
    static func files(at path: String, depth: Int = 0) throws(ToolError) -> [(path: String, bytes: UInt64)] {
        var status = stat()
        guard stat(path, &status) == 0 else { throw .system("cannot read \(path) in the backup") }
        guard status.st_mode & S_IFMT == S_IFDIR else { return status.st_mode & S_IFMT == S_IFREG ? [(path, UInt64(status.st_size))] : [] }
        guard depth < maxDepth else { throw .system("cannot read \(path) in the backup", ELOOP) }
        var found: [(path: String, bytes: UInt64)] = []
        for name in try names(in: path) { found += try files(at: "\(path)/\(name)", depth: depth + 1) }
        return found
    }
}
