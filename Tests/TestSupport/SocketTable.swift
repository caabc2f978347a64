import Foundation

/// The TCP sockets over IPv4 in this process's network.
package struct SocketTable {
    package struct Entry {
        package let localPort: UInt16
        /// 0 for a socket that listens.
        package let remotePort: UInt16
        package let inode: UInt64
    }

    package let entries: [Entry]

    /// Reads the kernel's table. If the table changes meanwhile, a line may be missing.
    package init() throws {
        // Foundation reads only the first page of such a file.
        let descriptor = open("/proc/self/net/tcp", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        defer { close(descriptor) }
        var text: [UInt8] = []
        var part = [UInt8](repeating: 0, count: 64 << 10)
        while case let count = read(descriptor, &part, part.count), count > 0 { text += part[..<count] }
        entries = String(decoding: text, as: UTF8.self).split(separator: "\n").compactMap { line in
            // The columns after the first are the local address, the remote one, and others; the tenth is the inode.
            let columns = line.split(separator: " ")
            guard columns.count > 9, let local = UInt16(columns[1].suffix(4), radix: 16),
                let remote = UInt16(columns[2].suffix(4), radix: 16),
                let inode = UInt64(columns[9])
            else { return nil }
            return Entry(localPort: local, remotePort: remote, inode: inode)
        }
    }

    /// The inodes of all sockets that a process has open; empty if it has ended.
    package static func inodes(ofProcess id: Int32) -> Set<UInt64> {
        let folder = "/proc/\(id)/fd"
        let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        return Set(
            names.compactMap { name in
                let target = (try? FileManager.default.destinationOfSymbolicLink(atPath: "\(folder)/\(name)")) ?? ""
                return target.hasPrefix("socket:[") ? UInt64(target.dropFirst("socket:[".count).dropLast()) : nil
            })
    }
}
