import Foundation
import Glibc
import TestSupport
import Testing

/// An ext4 file system in an image, whose power can be cut: all that was not synced is then lost. It is unmounted when the last reference is
/// released.
final class LoopDisk: Sendable {
    /// With these, a test server writes to its disk as one with MySQL's defaults does.
    static let serverOptions = ["--innodb-flush-method=O_DIRECT", "--innodb-doublewrite=ON", "--innodb-doublewrite-pages=4"]
    /// EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH of linux/ext4.h.
    private static let (shutdown, withoutFlush): (UInt, UInt32) = (0x8004_587D, 2)

    private let path: String
    /// It must last longer than the mount.
    private let parent: TemporaryFolder
    private let images: TemporaryFolder

    static func isPermitted() async -> Bool { (try? await LoopDisk(in: TemporaryFolder("mount"))) != nil }

    /// Mounts an empty file system on a folder, or on a new one in it.
    init(in folder: TemporaryFolder, name: String? = nil) async throws {
        (parent, path, images) = (folder, name.map(folder.path) ?? folder.path, try TemporaryFolder("image"))
        try await shell(#"truncate -s 4G "$1"; mkfs.ext4 -q -b 4096 -T largefile -J size=16 "$1"; mkdir -p "$2""#)
        try await shell(#"mount -o loop,noinit_itable "$1" "$2"; rmdir "$2/lost+found"; chmod 700 "$2"; sync -f "$2""#)
    }

    deinit { umount2(path, Int32(MNT_DETACH)) }

    func writeBack() async throws { try await shell(#"sync -f "$2""#) }

    /// From now on, nothing more reaches the image. Stop the programs that use it first, so that they see no errors.
    func cutPower() throws {
        let folder = open(path, O_RDONLY | O_CLOEXEC)
        defer { close(folder) }
        var flags = Self.withoutFlush
        guard ioctl(folder, Self.shutdown, &flags) == 0 else { throw SpawnError(executable: "a power cut of \(path)", code: errno) }
    }

    /// Mounts what the image has. The programs that used it must have ended.
    func restorePower() async throws {
        // Another mount namespace may still have the dead file system, and mount would take it again for the same image.
        try await shell(#"cp --sparse=always "$1" "$1.new"; umount -l "$2"; mv "$1.new" "$1"; mount -o loop,noinit_itable "$1" "$2""#)
    }

    private func shell(_ script: String) async throws {
        try await Command.succeed(
            "/bin/sh", ["-ec", script, "disk", images.path("disk"), path], environment: ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin"])
    }
}

extension Trait where Self == ConditionTrait {
    static var needsLoopDevices: Self { .enabled("needs root, loop devices and mkfs.ext4") { await LoopDisk.isPermitted() } }
}
