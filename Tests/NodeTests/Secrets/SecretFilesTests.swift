import ArgumentParser
import Common
import Foundation
import Glibc
import NodeBase
import Terminal
import Testing

@testable import kingbus_node

/// The modes of files with secrets, and how their changes are noticed.
@Suite final class SecretFilesTests {
    private let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-modes-\(UInt32.random(in: .min ... .max))").path

    init() throws { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false) }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    @discardableResult private func file(_ name: String, _ text: String = "text", mode: mode_t = 0o600) throws -> String {
        try text.write(toFile: "\(folder)/\(name)", atomically: false, encoding: .utf8)
        #expect(chmod("\(folder)/\(name)", mode) == 0)
        return "\(folder)/\(name)"
    }

    private func configuration(_ arguments: [String]) throws -> NodeConfiguration {
        let command = try KingbusNode.parseAsRoot(["--data-dir", folder] + arguments)
        return try NodeConfiguration(#require(command as? KingbusNode))
    }

    @Test(
        arguments: [
            (5, 5, 0o600, true), (5, 5, 0o400, true), (0, 5, 0o440, true), (0, 5, 0o640, true), (0, 6, 0o440, false), (5, 5, 0o640, false),
            (0, 5, 0o660, false), (0, 5, 0o444, false), (5, 5, 0o602, false),
        ] as [(uid_t, gid_t, mode_t, Bool)])
    func `a file is private if only its owner has access, or if it is root's and the node's group may read`(
        owner: uid_t, group: gid_t, mode: mode_t, isPrivate: Bool
    ) {
        #expect(FileState(owner: owner, group: group, mode: S_IFREG | mode).isPrivate(groups: [4, 5]) == isPrivate)
    }

    @Test func `the node corrects its own secret file, but not in a check, and refuses another one that is too open`() throws {
        let own = try file("secret", mode: 0o660)
        #expect(try configuration([]).checkSecretModes(corrects: false) == [])
        #expect(FileState(own)?.mode == S_IFREG | 0o660)
        #expect(try configuration([]).checkSecretModes(corrects: true) == [])
        #expect(FileState(own)?.mode == S_IFREG | 0o600)
        for mode in [0o644, 0o604, 0o660] as [mode_t] {
            let other = try configuration(["--secret-file", try file("other", mode: mode)])
            #expect(throws: NodeError.self) { try other.checkSecretModes(corrects: true) }
            #expect(FileState(other.secretFile)?.mode == S_IFREG | mode)
        }
    }

    @Test(arguments: [0o600, 0o644] as [mode_t]) func `keys, tokens and passwords that are too open get a warning each`(mode: mode_t) throws
    {
        let options = [
            "admin-read-token-file", "admin-tls-key", "admin-token-file", "mysql-tls-key", "peer-tls-key", "replica-password-file",
            "upstream-password-file",
        ]
        var arguments = try options.flatMap { ["--" + $0, try file($0, mode: mode)] }
        let certificate = try file("certificate", mode: 0o644)
        arguments += ["peer-tls-cert", "peer-tls-ca", "mysql-tls-cert", "admin-tls-cert"].flatMap { ["--" + $0, certificate] }
        arguments += [
            "--replica-user", "repl", "--upstream", "mysql://repl@db1?ssl-cert=\(certificate)&ssl-key=\(try file("url", mode: mode))",
        ]
        let named = try configuration(arguments).checkSecretModes(corrects: true).map { String($0.prefix { $0 != " " }) }
        #expect(named == (mode == 0o600 ? [] : (options + ["url"]).map { "\(folder)/\($0)" }))
    }

    @Test func `a changed file is read when it has stopped changing, and again from time to time while it is refused`() throws {
        let paths = [try file("token")]
        var watch = FileWatch(using: FileWatch.states(of: paths))
        func dueCalls(of count: Int) -> [Int] { (1...count).filter { _ in watch.isDue(FileWatch.states(of: paths)) } }
        #expect(chmod(paths[0], 0o600) == 0)
        #expect(dueCalls(of: 3) == [])
        try file("token", "ha")
        #expect(dueCalls(of: 1) == [])
        try file("token", "half and half")
        #expect(dueCalls(of: 12) == [2, 12])
        try FileManager.default.removeItem(atPath: paths[0])
        #expect(dueCalls(of: 3) == [])
    }

    @Test func `a token stays if its file was removed`() throws {
        var configuration = try configuration(["--admin-token-file", try file("full"), "--admin-read-token-file", try file("read", "old")])
        try file("full", "new")
        try FileManager.default.removeItem(atPath: folder + "/read")
        try configuration.rereadTokens()
        #expect(configuration.adminToken?.withBytes { Array($0) } == Array("new".utf8))
        #expect(configuration.adminReadToken?.withBytes { Array($0) } == Array("old".utf8))
    }
}
