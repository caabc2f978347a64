import CZstd
import Synchronization

/// The zstd context and the buffer of a ``TransactionPayloadReader``. They are used again for other payloads, because creating them takes
/// several times as long as decompressing a small transaction.
struct PayloadWorkspace: @unchecked Sendable {  // Only one reader at a time has it.
    static let minBufferBytes: Int = 128 << 10
    /// The most that are kept for the whole process, however many threads read payloads.
    private static let maxSpareCount: Int = 8
    /// zstd uses as much of its window as the payload has bytes. After a larger payload, this memory is freed.
    private static let maxKeptBytes: UInt64 = 1 << 20
    private static let spare: Mutex<[PayloadWorkspace]> = Mutex([])

    let context: OpaquePointer
    var buffer: UnsafeMutableRawBufferPointer

    /// A workspace for a new payload. Call ``release(afterDecompressing:)`` in the end.
    static func acquire() -> PayloadWorkspace {
        if let workspace = spare.withLock({ $0.popLast() }) { return workspace }
        guard let context = ZSTD_createDCtx() else { fatalError("out of memory") }
        ZSTD_DCtx_setParameter(context, ZSTD_d_windowLogMax, Int32(Decompressor.maxWindowLog))
        return PayloadWorkspace(context: context, buffer: .allocate(byteCount: minBufferBytes, alignment: 16))
    }

    /// Keeps the workspace for the next payload, or frees it.
    func release(afterDecompressing byteCount: UInt64) {
        // The reader may have stopped inside a frame, or at damage.
        ZSTD_DCtx_reset(context, ZSTD_reset_session_only)
        let isKept = Self.spare.withLock { spare in
            guard byteCount <= Self.maxKeptBytes, buffer.count == Self.minBufferBytes, spare.count < Self.maxSpareCount else {
                return false
            }
            spare.append(self)
            return true
        }
        guard !isKept else { return }
        ZSTD_freeDCtx(context)
        buffer.deallocate()
    }
}
