import Foundation
import TestSupport

/// A small file system that is mounted on a folder. It is unmounted when the last reference is released.
final class SmallDisk: Sendable {
    let path: String

    /// Whether this process may mount a file system. Root may do so outside most containers.
    static func isPermitted() async -> Bool {
        guard let folder = try? TemporaryFolder("mount"), let disk = try? await SmallDisk(on: folder.path, bytes: 1 << 20) else {
            return false
        }
        return FileManager.default.fileExists(atPath: disk.path)
    }

    /// Mounts an empty file system of this size on an existing folder.
    init(on path: String, bytes: Int) async throws {
        self.path = path
        try await Command.succeed("/bin/mount", ["-t", "tmpfs", "-o", "size=\(bytes),mode=0750", "kingbus-tests", path])
    }

    deinit {
        _ = try? spawn(
            "/bin/umount", ["--lazy", path], environment: [:], standardInput: .file("/dev/null"), standardOutput: .file("/dev/null"),
            standardError: .file("/dev/null"))
    }

    func becomeReadOnly(_ isReadOnly: Bool) async throws {
        try await Command.succeed("/bin/mount", ["-o", "remount,\(isReadOnly ? "ro" : "rw")", path])
    }

    /// Writes a file of zeros, which uses space until ``free(_:)`` removes it.
    func fill(_ name: String, bytes: Int) throws {
        try Data(count: bytes).write(to: URL(filePath: "\(path)/\(name)"))
    }

    func free(_ name: String) throws { try FileManager.default.removeItem(atPath: "\(path)/\(name)") }
}
