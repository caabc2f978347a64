import Synchronization
import TestSupport

/// Something that happens once, and for which other tasks wait.
final class Signal: Sendable {
    private let flag = Atomic(false)

    var isSet: Bool { flag.load(ordering: .relaxed) }

    func set() { flag.store(true, ordering: .relaxed) }

    func wait() async throws { try await eventually(within: .seconds(600), pausingUpTo: .milliseconds(20)) { isSet } }
}
