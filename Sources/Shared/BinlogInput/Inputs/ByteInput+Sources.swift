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
        self.init(path: name, descriptor: descriptor, isOwned: descriptor != nil, readBytes: readBytes, growth: growth, expands: expands)
    }

    /// Reads the current file of a server's binlog.
    package init(path: String, of server: ServerBinlog) { self.init(path: path, source: ServerSource(binlog: server), hasGaps: true) }

    /// Reads a segment of an archive, which has `size` bytes.
    package init(path: String, of file: any File, size: UInt64) { self.init(path: path, source: ArchiveSource(file: file), size: size) }
}

extension ProgressMeter: ByteCounter {}

private struct ServerSource: ByteSource {
    let binlog: ServerBinlog

    var isIdle: Bool { binlog.isIdle }

    func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
        do throws(ClientError) { return try binlog.read(into: space) } catch { throw ToolError(error) }
    }
}

private struct ArchiveSource: ByteSource {
    let file: any File

    func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
        let space = UnsafeMutableRawBufferPointer(rebasing: space.prefix(ByteInput.readBytes))
        do throws(LogError) { return try file.read(at: offset, into: space) } catch { throw ToolError(error) }
    }
}
