import Foundation
import TestSupport
import Testing

/// Kills a job before some of its changes, in the long run before each, and repeats it. `JobTests` replays what the servers have answered.
struct InterruptedJob {
    /// The folder for new recordings; nil if they are not kept.
    private static let recordings = ProcessInfo.processInfo.environment["KINGBUS_RECORD"]
    /// The numbers of changes after which it is killed, until it ends before that.
    private static var killPoints: some Sequence<Int> { sequence(first: 0) { isLongRun || recordings != nil ? $0 + 1 : $0 * 4 + 3 } }
    /// All accounts of the job have it.
    static let password = MySQLServer.Account().password

    /// Its name in `JobCommand`.
    let name: String
    /// The node that it asks; nil for none.
    var node: NodeProcess?

    /// The URL of an account at a server that may do everything. It is not in the binlog.
    static func administrator(of server: MySQLServer) async throws -> String {
        try await server.execute(
            "SET sql_log_bin = 0; CREATE USER admin@'127.0.0.1' IDENTIFIED BY '\(password)'; GRANT ALL ON *.* TO admin@'127.0.0.1'")
        return "mysql://admin@127.0.0.1:\(server.port)"
    }

    /// - Parameters:
    ///   - prepare: brings the site to the state before the job, and returns the job's arguments.
    ///   - judge: expects the state after the job.
    func run(prepare: () async throws -> [String], judge: (Comment) async throws -> Void) async throws {
        let folder = try TemporaryFolder("recording")
        let file = try folder.write("", to: "runs")
        for changes in Self.killPoints {
            let arguments = try await prepare()
            let hasEnded = try await run(arguments, maxChanges: changes, recordingIn: file)
            _ = try await run(arguments, maxChanges: .max, recordingIn: file)
            try await judge("\(name), killed after \(changes) changes")
            if hasEnded { break }
        }
        guard let recordings = Self.recordings else { return }
        // Servers and nodes report folders and the user of this machine.
        var text = folder.text("runs").replacing(Caretaker.shared.folder, with: "/site").replacing(/"\/[^"]*\/usr\/"/, with: "\"/usr/\"")
        text.replace("\(NSUserName())@\(ProcessInfo.processInfo.hostName)", with: "dba@host")
        _ = try folder.write(text, to: "runs")
        try await Command.succeed("/usr/bin/env", ["zstd", "-19", "--force", file, "-o", "\(recordings)/\(name).zst"])
    }

    /// - Returns: false if it was killed.
    private func run(_ arguments: [String], maxChanges: Int, recordingIn file: String) async throws -> Bool {
        let order = [file, "\(maxChanges)", name, Self.password, node?.adminURL ?? ""] + arguments
        let result = try await Command.run(
            try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"),
            ["--testing-library", "swift-testing", "--filter", #"^JobTests\.Recording/"#],
            environment: ["KINGBUS_TEST_JOB": order.joined(separator: "\n")], within: .seconds(300))
        guard result.status == .code(0) || result.status == .code(9) else {
            let runs = try String(contentsOfFile: file, encoding: .utf8).split(separator: "\n")
            throw CommandFailed(description: "\(name) has failed after \(runs.count) runs: \(result.text)\(result.errors)")
        }
        return result.status == .code(0)
    }
}
