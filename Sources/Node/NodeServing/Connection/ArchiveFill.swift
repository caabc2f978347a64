import NIOCore

/// One call of ``ReplicaStream/fill(_:)`` on a thread that may wait for the archive's store.
///
/// It is `@unchecked` because it takes the stream to that thread and back. In between, the event loop only calls ``cancel()``.
final class ArchiveFill: @unchecked Sendable {
    let stream: ReplicaStream
    var buffer: ByteBuffer
    private(set) var progress = Result<ReplicaStream.Progress, any Error>.success(.more)
    private weak let archive: ArchiveReader?

    init(_ stream: ReplicaStream, _ buffer: consuming ByteBuffer) {
        self.stream = stream
        self.buffer = buffer
        archive = stream.cursor.supply.archive
    }

    /// Blocks.
    func run() {
        stream.cursor.fetchAhead()
        // The stream may have reached the node's log before it fails.
        progress = Result { try stream.fill(&buffer) }.mapError { stream.cursor.supply.archive?.failure($0) ?? $0 }
    }

    /// Makes ``run()`` return soon, also if the store hangs.
    func cancel() { archive?.cancel() }
}
