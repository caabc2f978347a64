import ArgumentParser
import Foundation
import TestSupport
import Testing
import YAML

@testable import kingbus_node

/// Compares the files in `packaging` with the program that they start.
@Suite struct PackagingTests {
    private static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

    private func read(_ path: String) throws -> String { try String(contentsOf: Self.root.appending(path: path), encoding: .utf8) }

    private func configuration(_ arguments: [String]) throws -> NodeConfiguration {
        let command = try KingbusNode.parseAsRoot(arguments)
        return try NodeConfiguration(#require(command as? KingbusNode))
    }

    @Test func `the options of a new installation can be used, also those in comments`() throws {
        let path = Self.root.appending(path: "packaging/kingbus.yaml").path
        #expect(try configuration(["--config", path]).dataDirectory == "/var/lib/kingbus")

        let lines = try read("packaging/kingbus.yaml").split(separator: "\n")
        let options = lines.map { $0.starts(with: /#[a-z]/) ? $0.dropFirst() : $0 }.joined(separator: "\n")
        let copy = FileManager.default.temporaryDirectory.appending(path: "kingbus-packaged-\(UInt32.random(in: .min ... .max)).yaml")
        try options.write(to: copy, atomically: false, encoding: .utf8)
        defer { try? FileManager.default.removeItem(at: copy) }
        let sources = try OptionSources(environment: [:], path: copy.path, known: KingbusNode.settableOptions)
        #expect(sources.value("name") == "n1" && sources.value("log-format") == "json")
    }

    /// If this file changes, even in a comment, dpkg stops the upgrade with a prompt on each host that has edited it.
    @Test func `the options file is that of the released packages`() throws {
        let hash: UInt32 = try read("packaging/kingbus.yaml").utf8.reduce(0) { $0 &* 31 &+ UInt32($1) }
        #expect(hash == 1_358_392_645)
    }

    @Test func `both services have the same limits and the same sandbox`() throws {
        let rests = try ["kingbus", "kingbus@"].map { try read("packaging/\($0).service").split(separator: "TimeoutStopSec").last }
        #expect(rests[0] == rests[1] && rests[0]?.contains("ProtectSystem") == true)
    }

    @Test func `the sandbox lets a hook compile code while it runs, as JavaScript and Java do`() throws {
        #expect(try !read("packaging/kingbus.service").contains("\nMemoryDenyWriteExecute"))
    }

    @Test(arguments: ["kingbus", "kingbus@"]) func `the service starts the program with options that exist`(unit: String) throws {
        let commands = try read("packaging/\(unit).service").matches(of: /(?m)^Exec\w+=\/usr\/bin\/kingbus-node (.*)$/)
        #expect(commands.count == 2)
        for command in commands { _ = try KingbusNode.parseAsRoot(command.1.split(separator: " ").map(String.init)) }
    }

    @Test(arguments: ["n1", "n2", "n3"]) func `the containers' options exist and belong together`(name: String) throws {
        let environment = try YAMLNode(parsing: read("packaging/docker-compose.yml")).texts("services.\(name).environment")
        var arguments = ["--insecure"]
        for (variable, value) in environment where variable != "KINGBUS_UPSTREAM_PASSWORD" {
            let option = variable.dropFirst("KINGBUS_".count).lowercased().replacing("_", with: "-")
            #expect(KingbusNode.settableOptions.contains(option), "\(variable)")
            // The files and the variables of the shell do not exist here.
            if !value.hasPrefix("/"), !value.hasPrefix("$") { arguments += ["--" + option, value] }
        }
        let configuration = try configuration(arguments)
        #expect(configuration.initialCluster?.entries.map(\.name) == ["n1", "n2", "n3"])
        #expect(configuration.name == name && "\(configuration.peerAdvertise)" == "\(name):7707")
    }

    @Test func `the image is built with the script that builds the package`() throws {
        let command = try #require(try read("packaging/Dockerfile").firstMatch(of: /(?m)^RUN (scripts\/\w+) (\w+) (--\w+)\s/))
        let script = try read(String(command.1))
        #expect(script.contains("\n        \(command.2)) ") && script.contains("\n        \(command.3))"))
        #expect(FileManager.default.isExecutableFile(atPath: Self.root.appending(path: String(command.1)).path))
    }
}
