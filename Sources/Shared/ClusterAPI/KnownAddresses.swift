import Common

/// What a command has found out about the nodes' addresses, so that a silent one costs time only once.
///
/// An address that refuses connections is asked again each time, because that costs nothing and the node may have started.
package struct KnownAddresses: Sendable {
    package typealias Instant = ContinuousClock.Instant

    /// Failures that took longer than this are remembered.
    private static let longFailure = Duration.milliseconds(200)
    private static let memory = Duration.seconds(5)

    private var silent: [String: (error: ToolError, until: Instant)] = [:]
    /// The address that answered last.
    private var answering: String?

    package init() {}

    /// Whether no address has answered yet, and none is known to be silent.
    package var isEmpty: Bool { answering == nil && silent.isEmpty }

    package mutating func answered(_ endpoint: String) {
        answering = endpoint
        silent[endpoint] = nil
    }

    /// - Parameter time: how long the request took to fail.
    package mutating func failed(_ endpoint: String, _ error: ToolError, after time: Duration, at now: Instant) {
        if answering == endpoint { answering = nil }
        silent[endpoint] = time > Self.longFailure ? (error, now + Self.memory) : nil
    }

    /// The error of an address that was silent a moment ago; nil if the address can be asked.
    package func silence(of endpoint: String, at now: Instant) -> ToolError? {
        guard let known = silent[endpoint], now < known.until else { return nil }
        return known.error
    }

    /// The addresses in the order in which to ask them.
    package func ordered(_ endpoints: [String]) -> [String] {
        guard let answering, endpoints.contains(answering) else { return endpoints }
        return [answering] + endpoints.filter { $0 != answering }
    }
}
