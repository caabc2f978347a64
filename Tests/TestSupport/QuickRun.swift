import Foundation

/// False in `swift test` and `scripts/test --quick`. They leave out all tests that need a server, root or long computing, and install nothing.
///
///     @Suite(.enabled(if: runsAllTests)) struct SlowTests { … }
package let runsAllTests: Bool = ProcessInfo.processInfo.environment["KINGBUS_ALL_TESTS"] == "1"
