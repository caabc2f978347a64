import NIOCore

/// The common second of a node's periodic work. To wake a thread and fill the caches costs more than most of that work, so it is done together.
package enum Beat {
    private static let milliseconds: UInt64 = 1000
    /// Each process has its own, so that the nodes of one machine do not all ask a server at the same moment.
    private static let offset = UInt64.random(in: 0..<milliseconds)
    /// A timer may fire a little early. Its work must not run twice.
    private static let minPause: UInt64 = 20

    /// The time until the next beat, in milliseconds: more than 20, and at most 1020.
    package static var pause: UInt64 {
        minPause + milliseconds - (NIODeadline.now().uptimeNanoseconds / 1_000_000 + offset + minPause) % milliseconds
    }
}
