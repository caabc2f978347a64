import BinlogReader
import Common
import Glibc
import LogStore
import MySQLClient
import Terminal

/// The inputs of the tools as bytes.
extension ByteInput {
    /// - Parameters:
    ///   - path: a file, or `-` for stdin.
    ///   - name: the path in messages; nil for `path`.
    ///   - readBytes: bytes to read at a time.
    ///   - growth: waits at the end of the file for more; nil to end there.
    ///   - expands: whether to decompress a file of gzip or zstd while it is read. Like a pipe, it then has no size.
    package init(
        path: String, name: String? = nil, readBytes: Int = Self.readBytes, growth: FileGrowth? = nil, expands: Bool = false
    ) throws(ToolError) {
        let name = name ?? path
        let descriptor: Int32? = path == "-" ? nil : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor != -1 else {
            guard errno == ENOENT else { throw Self.systemError("cannot be opened", name) }
            throw ToolError(.failure, file: name, "no such file or directory", hint: MissingFile.hint(name))
        }
        TerminalLine.waitForFirstBytes(of: descriptor ?? STDIN_FILENO)
        if let descriptor, let (file, size) = try Self.decrypted(descriptor, at: path) {
            self.init(path: name, source: FileSource(file: file, mayGrow: true), size: size, readBytes: readBytes, growth: growth)
        } else {
            self.init(
                path: name, descriptor: descriptor, isOwned: descriptor != nil, readBytes: readBytes, growth: growth, expands: expands)
        }
    }

    /// The plain bytes of a file that Kingbus has encrypted, and their size. The descriptor is closed then. Nil for other files and for pipes.
    private static func decrypted(_ descriptor: Int32, at path: String) throws(ToolError) -> (any File, UInt64)? {
        var magic = [UInt8](repeating: 0, count: BinlogMagic.byteCount)
        guard pread(descriptor, &magic, magic.count, 0) == magic.count, magic == BinlogMagic.encryptedByKingbus else { return nil }
        close(descriptor)
        do throws(LogError) {
            let file = try RealFileSystem().openDecrypting(path)
            return (file, try file.size())
        } catch { throw ToolError(error) }
    }

    /// Reads the current file of a server's binlog.
    package init(path: String, of server: ServerBinlog) { self.init(path: path, source: ServerSource(binlog: server), hasGaps: true) }

    /// Reads a segment of an archive, which has `size` bytes.
    package init(path: String, of file: any File, size: UInt64) { self.init(path: path, source: FileSource(file: file), size: size) }
}

extension ProgressMeter: ByteCounter {}

private struct ServerSource: ByteSource {
    let binlog: ServerBinlog

    var isIdle: Bool { binlog.isIdle }

    func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
        do throws(ClientError) { return try binlog.read(into: space) } catch { throw ToolError(error) }
    }
}

private struct FileSource: ByteSource {
    let file: any File
    var mayGrow: Bool = false

    var growingSize: UInt64? { mayGrow ? (try? file.size()) : nil }

    func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
        let space = UnsafeMutableRawBufferPointer(rebasing: space.prefix(ByteInput.readBytes))
        do throws(LogError) { return try file.read(at: offset, into: space) } catch { throw ToolError(error) }
    }
}
