/// Finds out whether the reader of a dump still accepts data. Call it at regular intervals. It has no IO and no clock.
///
///     let progress = ReaderProgress()
///     // at every interval:
///     if progress.isStuck(sentBytes: sent, waitingBytes: waiting) { … }
///
/// It counts calls instead of time. Otherwise a reader would look stuck after the node itself was suspended for a while.
struct ReaderProgress {
    /// A reader is stuck after this many calls in a row without progress.
    static let maxIdleChecks = 4

    private var takenBytes: Int64 = 0
    private var idleChecks = 0

    /// - Parameters:
    ///   - sentBytes: what was written to the connection so far.
    ///   - waitingBytes: the part of it that the socket has not accepted yet. TLS makes it a little longer.
    mutating func isStuck(sentBytes: UInt64, waitingBytes: Int) -> Bool {
        let taken = Int64(clamping: sentBytes) - Int64(waitingBytes)
        guard waitingBytes > 0, taken <= takenBytes else {
            takenBytes = taken
            idleChecks = 0
            return false
        }
        idleChecks += 1
        return idleChecks >= Self.maxIdleChecks
    }
}
