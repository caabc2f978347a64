import Foundation
import Synchronization

/// What has happened at a site, with the time of each line.
final class Journal: Sendable {
    private let lines = Mutex<[String]>([])
    private let began = ContinuousClock.now

    var text: String { lines.withLock { $0 }.joined(separator: "\n") + "\n" }

    func add(_ text: String) {
        let seconds = began.duration(to: .now) / .seconds(1)
        lines.withLock { $0.append(String(format: "%@ %5.1f s  ", Date().formatted(.iso8601), seconds) + text) }
    }
}
