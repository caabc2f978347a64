import BinlogInput
import BinlogReader
import Common
import FoundationEssentials
import Glibc

/// Reads a file or a pipe through the packers that it has passed, such as tar and then gzip.
enum PackedFile {
    /// A file that is packed more often is read as it is.
    private static let maxLayers = 3
    /// tar has its mark after the name of its first file.
    private static let tarMark = (offset: 257, text: Array("ustar".utf8))
    /// pzstd begins with a frame that is skipped.
    private static let skippedFrame: [UInt8] = [0x50, 0x2a, 0x4d, 0x18]

    /// - Parameters:
    ///   - path: `-` for stdin.
    ///   - meter: counts the bytes of the file itself.
    /// - Throws: also if a program is missing that it needs.
    static func open(_ path: String, meter: (any ByteCounter)? = nil) throws(ToolError) -> ByteInput {
        var input = try ByteInput(path: path, readBytes: 1 << 18)
        // Files of gzip and zstd need no program. Only the program zstd reads all sizes of windows.
        let first = try command(for: &input)?.first
        if input.size != nil, first == "gzip" || first == "zstd" && BoundProcess.path(of: "zstd") == nil {
            input = try ByteInput(path: path, readBytes: 1 << 18, expands: true)
        }
        input.meter = meter
        for _ in 0..<maxLayers {
            guard let command = try command(for: &input) else { break }
            guard let program = BoundProcess.path(of: command[0]) else {
                throw .unusable(path, "is compressed or archived, and \(command[0]) was not found on this host", "install \(command[0])")
            }
            input = ByteInput(path: path, source: try Unpacker(program, Array(command.dropFirst()), reading: input), readBytes: 1 << 18)
        }
        return input
    }

    /// The command that unpacks stdin to stdout; nil if the input is not packed.
    private static func command(for input: inout ByteInput) throws(ToolError) -> [String]? {
        let wanted = tarMark.offset + tarMark.text.count
        let count = min(try input.fill(atLeast: wanted), wanted)
        let head = input.bytes(count).array
        switch head.starts(with: skippedFrame) ? .zstd : CompressionFormat(magic: head) {
        case .zstd: return ["zstd", "-dc", "--long=31"]
        case .zip: return ["funzip"]
        case let format?: return [format.rawValue, "-dc"]
        case nil: return head.dropFirst(tarMark.offset).elementsEqual(tarMark.text) ? ["tar", "-xOf", "-"] : nil
        }
    }
}

/// The output of a program that gets another input on its stdin.
private final class Unpacker: ByteSource {
    private let name: String
    private let process: BoundProcess
    private let output: Int32
    /// Nil after the end of the packed bytes.
    private var feed: Int32?
    private var packed: ByteInput

    init(_ program: String, _ arguments: [String], reading packed: consuming ByteInput) throws(ToolError) {
        var (fed, read): ([Int32], [Int32]) = ([-1, -1], [-1, -1])
        let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        guard socketpair(AF_UNIX, type, 0, &fed) == 0, socketpair(AF_UNIX, type, 0, &read) == 0 else {
            throw .system("cannot start \(program)")
        }
        defer { for end in [fed[1], read[1]] { close(end) } }
        let environment = ProcessInfo.processInfo.environment.filter { $0.key == "PATH" }
        let process = try BoundProcess(program, arguments, environment: environment, output: "/dev/null", streams: (fed[1], read[1]))
        name = String(program.split(separator: "/").last ?? "")
        (self.process, feed, output) = (process, fed[0], read[0])
        self.packed = packed
    }

    deinit {
        if let feed { close(feed) }
        close(output)
    }

    func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
        while true {
            var states = [
                pollfd(fd: output, events: Int16(POLLIN), revents: 0), pollfd(fd: feed ?? -1, events: Int16(POLLOUT), revents: 0),
            ]
            guard poll(&states, 2, -1) > 0 else { continue }
            if states[1].revents != 0 { try send() }
            guard states[0].revents != 0 else { continue }
            let count = Glibc.read(output, space.baseAddress, space.count)
            if count > 0 { return count }
            if count < 0, errno == EINTR { continue }
            // tar ends before its input does, and the packer before it has its checksum there.
            while case let rest = try packed.fill(atLeast: 1), rest > 0 { _ = try packed.skip(UInt64(rest)) }
            guard process.wait(meanwhile: {}) == 0 else {
                throw ToolError(.damaged, file: packed.path, "\(name) failed to extract the entire file")
            }
            return 0
        }
    }

    private static func send(_ count: Int, of input: borrowing ByteInput, to socket: Int32) -> Int {
        input.bytes(count).withUnsafeBytes { Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT)) }
    }

    private func send() throws(ToolError) {
        guard let feed else { return }
        let count = try packed.fill(atLeast: 1)
        let sent = Self.send(count, of: packed, to: feed)
        guard count > 0, sent >= 0 || errno == EAGAIN || errno == EINTR else {
            close(feed)
            self.feed = nil
            return
        }
        _ = try packed.skip(UInt64(max(sent, 0)))
    }
}
