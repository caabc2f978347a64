import Foundation
import TestSupport

/// The only way in which a test repeats a change that has failed: for the error codes that it names, and with a line that scripts/test counts.
enum Repetition {
    /// On a busy machine, leadership can move at any time.
    static let ofElections: Set = ["no_leader", "leader_unreachable", "leader_timeout", "undecided"]

    /// Runs a command until it succeeds, for at most two minutes.
    ///
    /// - Parameter codes: those after which it is repeated, besides ``ofElections``.
    /// - Throws: any other error at once.
    @discardableResult
    static func run<Value>(
        _ name: String, after codes: Set<String> = [], isolation: isolated (any Actor)? = #isolation, _ command: () async throws -> Value
    ) async throws -> Value {
        let end = ContinuousClock.now + .seconds(120)
        while true {
            do { return try await command() } catch let error as CommandFailed {
                guard let code = error.code, codes.union(ofElections).contains(code), .now < end else { throw error }
                count(name, after: code)
                try await Task.sleep(for: .milliseconds(500))
            }
        }
    }

    static func count(_ name: String, after cause: String) { say("repeated: \(name), after \(cause)") }
}

/// Prints a line at once, also into a file.
func say(_ line: String) { FileHandle.standardOutput.write(Data("\(line)\n".utf8)) }
