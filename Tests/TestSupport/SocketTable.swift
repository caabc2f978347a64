import Foundation

/// The TCP sockets over IPv4 in this process's network.
package struct SocketTable {
    package struct Entry {
        package let localPort: UInt16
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
            // The columns after the first are the local address and others; the tenth is the inode.
            let columns = line.split(separator: " ")
            guard columns.count > 9, let local = UInt16(columns[1].suffix(4), radix: 16),
                let inode = UInt64(columns[9])
            else { return nil }
            return Entry(localPort: local, inode: inode)
        }
    }

    /// The inode of the socket that connects one port of 127.0.0.1 to another; nil if it is closed.
    ///
    /// It asks the kernel for that socket alone (sock_diag(7)). On a busy machine, the whole table takes longer than a node waits for a server.
    package static func inode(from localPort: UInt16, to remotePort: UInt16) throws -> UInt64? {
        let (netlink, socketDiagnosis): (Int32, Int32) = (16, 4)
        let descriptor = socket(netlink, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), socketDiagnosis)
        guard descriptor >= 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        defer { close(descriptor) }
        func bytes(_ value: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: value, Array.init) }
        let (byFamily, isRequest): (UInt16, UInt16) = (20, 1)
        let loopback: [UInt8] = [127, 0, 0, 1] + [UInt8](repeating: 0, count: 12)
        let request: [[UInt8]] = [
            // struct nlmsghdr
            bytes(UInt32(72)), bytes(byFamily), bytes(isRequest), bytes(UInt64(0)),
            // struct inet_diag_req_v2, for all states, any interface and no cookie
            [UInt8(AF_INET), UInt8(IPPROTO_TCP), 0, 0], bytes(UInt32.max), bytes(localPort.bigEndian), bytes(remotePort.bigEndian),
            loopback,
            loopback, bytes(UInt32(0)), bytes(UInt64.max),
        ]
        let message = request.flatMap(\.self)
        var answer = [UInt8](repeating: 0, count: 1024)
        guard write(descriptor, message, message.count) == message.count, read(descriptor, &answer, answer.count) > 0 else {
            throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO)
        }
        // The inode is the last field of struct inet_diag_msg. For a closed socket, the kernel sends NLMSG_ERROR instead.
        return answer.withUnsafeBytes {
            $0.loadUnaligned(fromByteOffset: 4, as: UInt16.self) == byFamily
                ? UInt64($0.loadUnaligned(fromByteOffset: 84, as: UInt32.self)) : nil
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
