import ArgumentParser
import Common
import Foundation
import LogStore
import NIOPosix
import Testing

@testable import NodeBase
@testable import NodeServing
@testable import kingbus_node

/// Starts of a node whose MySQL port is in use.
@Suite struct NodePortsTests {
    /// Starts a node on a MySQL port that is in use.
    ///
    /// - Returns: why it ends.
    private func start(in directory: String) async throws -> NodeError {
        let taken = try await MySQLPort.open(
            on: HostPort(host: "127.0.0.1", port: 0), group: MultiThreadedEventLoopGroup.singleton, phase: Reloadable(.opening))
        let command = try #require(try KingbusNode.parseAsRoot(["--name", "n1", "--data-dir", directory]) as? KingbusNode)
        var configuration = try NodeConfiguration(command)
        configuration.adminListen.port = 0
        configuration.mysqlListen.port = try #require(taken.number)
        let result: Result<Void, any Error>
        do { result = .success(try await Node.run(configuration) { [configuration] in configuration }) } catch { result = .failure(error) }
        await taken.close()
        guard case .failure(let error as NodeError) = result else { throw NodeError("the node did not end as expected: \(result)") }
        return error
    }

    private func withDirectory(_ body: (String) async throws -> Void) async throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "kingbus-ports-\(UInt32.random(in: .min ... .max))").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        try await body(path)
    }

    @Test func `if a port cannot be opened, the node ends before it writes anything`() async throws {
        try await withDirectory { directory in
            let error = try await start(in: directory)
            #expect(error.exitCode == 1 && error.description.hasPrefix("--mysql-listen 127.0.0.1:"), "\(error)")
            #expect(!FileManager.default.fileExists(atPath: directory))
        }
    }

    @Test func `a second node on the same data directory reports that, even if its ports are in use too`() async throws {
        try await withDirectory { directory in
            let log = try Log.open(directory: directory, options: LogOptions(name: "n1"))
            let error = try await start(in: directory)
            #expect(error.exitCode == 1 && error.description.contains("in use by process"), "\(error)")
            log.stop()
        }
    }
}
