import Archive
import Common
import LogFormat
import LogStore
import NodeArchive
import ObjectStore

/// Copies the file of a damaged segment from the archive.
struct ArchiveSource: Sendable {
    private static let copiedAtOnce = 1 << 20

    var opener: ArchiveOpener
    var settings: ArchiveSettings

    /// Copies the whole file, on a thread of its own. Returns when the file is verified.
    ///
    /// - Throws: `ArchiveError` if the archive cannot give the file now; `LogError` if this node's disk fails.
    func complete(_ incoming: IncomingSegment) async throws {
        let catalog = try opener.catalog(settings, following: nil)
        do {
            try await withTaskCancellationHandler {
                try await withCheckedThrowingContinuation { continuation in
                    WorkerThread { continuation.resume(with: Result { try copy(from: catalog, into: incoming) }) }.detach()
                }
            } onCancel: {
                catalog.archive.store.cancel()
            }
        } catch let error as ArchiveError {
            try Task.checkCancellation()
            opener.damage.note(error)
            throw error
        }
    }

    private func copy(from catalog: ArchiveCatalog, into incoming: IncomingSegment) throws {
        let file = try catalog.archive.openFile(try catalog.name(of: incoming.contents)).file
        // What has come so far may be from a member, whose file differs in some bytes that checksums cover.
        try incoming.restart()
        var buffer = [UInt8](repeating: 0, count: Self.copiedAtOnce)
        while incoming.remainingBytes > 0 {
            let wanted = Int(min(incoming.remainingBytes, UInt64(buffer.count)))
            let count = try buffer.withUnsafeMutableBytes { bytes in
                do throws(LogError) {
                    return try file.read(at: incoming.byteCount, into: UnsafeMutableRawBufferPointer(rebasing: bytes[..<wanted]))
                } catch { throw ArchiveError(reading: error) }
            }
            guard count > 0 else { throw ArchiveError(.damaged, file.path, "the object is shorter than the segment") }
            try incoming.append(buffer.span.extracting(first: count).bytes)
        }
        do throws(LogError) { try incoming.verify() } catch {
            guard error.code == .corruption else { throw error }
            try incoming.restart()
            throw ArchiveError(.damaged, file.path, error.reason)
        }
    }
}
