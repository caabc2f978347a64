import Foundation
import TestSupport
import Testing

/// Runs the sections of `docs/guides/upgrade-mysql.md` line by line, with the names and releases of a site. Each section prints the longest pause
/// of a client that writes through the proxy.
struct UpgradeGuide {
    /// They must write while a section runs.
    let clients: WritingClients
    private let site: ShortWay

    init(at site: ShortWay) {
        self.site = site
        let writer = Writer(
            target: .balancer(site.proxyPort), user: "app", timeout: .seconds(60), pause: .milliseconds(50), expects: { _ in true },
            transaction: { "INSERT INTO safe.t VALUES (\($0))" })
        clients = WritingClients(of: site, [writer])
    }

    // MARK: - Sections

    /// - Returns: what the commands have printed.
    @discardableResult
    func check(primary: MySQLServer) async throws -> String {
        try await follow("Check first", on: primary) {
            $0.replacing("@db1", with: "@\(site.address(of: primary.name)):\(primary.port)").replacing("…", with: "")
        }
    }

    func upgrade(_ replica: MySQLServer, to newer: MySQLRelease) async throws {
        let older = replica.release
        try await follow("Upgrade a replica", on: replica, installing: newer) {
            $0.replacing("8.4", with: newer.rawValue).replacing("8.0", with: older.rawValue)
        }
    }

    func switchOver(to replica: MySQLServer) async throws {
        try await follow("Upgrade the primary", on: replica, mayRefuseWrites: true) { $0 }
        #expect(clients.commits.last?.server == replica.name)
    }

    func goBack(_ replica: MySQLServer, to older: MySQLRelease) async throws {
        try await follow("Go back", on: replica, installing: older) { $0.replacing("8.0", with: older.rawValue) }
    }

    // MARK: - Lines

    /// - Parameters:
    ///   - server: it takes the place of the guide's db2, and gets the SQL statements.
    ///   - release: the one whose packages the section installs.
    ///   - mayRefuseWrites: whether a transaction of the client may fail.
    ///   - adapt: changes each line.
    /// - Returns: what the commands have printed.
    @discardableResult
    private func follow(
        _ heading: String, on server: MySQLServer, installing release: MySQLRelease? = nil, mayRefuseWrites: Bool = false,
        adapt: (String) -> String
    ) async throws -> String {
        let first = try await clients.firstCommit(after: .now)
        let versionBefore = try await server.value("SELECT @@version")
        var printed = ""
        for line in try ManualPage.code(in: "guides/upgrade-mysql", under: heading) {
            printed += try await run(adapt(line).replacing("db2", with: server.name), on: server, installing: release)
        }
        try await clients.nextCommit(after: .now)
        let version = try await server.value("SELECT @@version")
        if release != nil { #expect(version != versionBefore) }

        let commits = [first] + clients.commits(after: first.reported)
        let neighbours = Array(zip(commits, commits.dropFirst()))
        let pause: Duration = neighbours.map { $0.0.reported.duration(to: $0.1.reported) }.max() ?? .zero
        let failures: Int = neighbours.map { $0.1.number - $0.0.number - 1 }.reduce(0, +)
        let milliseconds = Int(pause / Duration.milliseconds(1))
        say("\(heading), \(server.name) with \(version): longest pause \(milliseconds) ms, \(failures) failed transactions")
        #expect(mayRefuseWrites || failures == 0, "\(heading), \(server.name)")
        return printed
    }

    private func run(_ line: String, on server: MySQLServer, installing release: MySQLRelease?) async throws -> String {
        if line.hasPrefix("kingbus-ctl ") { return try await control(line) }
        if line.hasSuffix(";") {
            try await server.execute(line)
        } else if line == "sudo systemctl stop mysql" {
            try await server.stop()
        } else if line == "sudo systemctl start mysql" {
            try await server.start()
        } else if let release, line.hasPrefix("# install the packages of MySQL \(release.rawValue)") {
            server.release = release
        } else {
            let command = String(line.trimmingPrefix("sudo ")).replacing("/var/lib/mysql", with: "data")
            try #require(line.hasPrefix("sudo ") && !command.contains("/"), "this is not a command for the data directory: \(line)")
            try await Command.succeed("/usr/bin/env", ["-C", server.folder.path("."), "/bin/sh", "-c", command])
        }
        return ""
    }

    /// Runs a command of kingbus-ctl, which must succeed. It is repeated only if its comment says so.
    private func control(_ line: String) async throws -> String {
        let isRepeated = line.hasSuffix("# repeat until it prints healthy")
        var (printed, hasSucceeded) = ("", false)
        do {
            try await eventually(line) {
                let result = try await site.shell(line)
                (printed, hasSucceeded) = (result.text + result.errors, result.status == .code(0))
                return hasSucceeded || !isRepeated
            }
        } catch { throw CommandFailed(description: "\(error): \(printed)") }
        try #require(hasSucceeded, "\(line): \(printed)")
        return printed
    }
}
