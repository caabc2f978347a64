import Common

/// Finds the first entry in which logs differ, if a later entry is known to differ.
///
/// An entry's checksum covers all entries before it. So once two logs differ, they differ in every later entry, and a binary search works.
struct FirstDifference {
    /// The result of comparing the nodes at one entry.
    enum Look: Equatable {
        case equal, different
        /// A node has purged the entry.
        case unknown
    }

    /// The first entry that is known to differ.
    private(set) var index: UInt64
    /// Whether the entry before it is known to be equal. Otherwise purged entries before it may differ too.
    private(set) var isExact: Bool

    /// - Parameters:
    ///   - last: an entry in which the logs differ.
    ///   - look: compares the nodes at an earlier entry.
    init(below last: UInt64, look: (UInt64) async throws(ToolError) -> Look) async throws(ToolError) {
        index = last
        isExact = last == 1
        // The search continues after this entry: the logs are equal up to it, or a node has purged it.
        var known: UInt64 = 0
        while known + 1 < index {
            let middle = known + (index - known) / 2
            switch try await look(middle) {
            case .different: index = middle
            case .equal:
                known = middle
                isExact = true
            case .unknown:
                known = middle
                isExact = false
            }
        }
        if index == 1 { isExact = true }
    }
}
