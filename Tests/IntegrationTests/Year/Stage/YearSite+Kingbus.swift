import Foundation
import Synchronization
import TestSupport

/// The operators' files and commands, the installed programs, and what the nodes report.
extension YearSite {
    private static let smallDiskBytes = 32 << 20
    static let proxyPorts = (writers: 6446, readers: 6447)

    // MARK: - Commands

    /// Runs a command in the shell of an operator, in the folder above `shop`. A question is answered with yes.
    @discardableResult
    func shell(_ line: String, as person: Person, within deadline: Duration = .seconds(240)) async throws -> CommandResult {
        let home = folder.path(person.rawValue)
        let path = [state.withLock { $0.programs }, try Repository.folder(of: "flashback"), "/usr/bin", "/bin"].joined(separator: ":")
        // That is the limit of a login, and of cron.
        let (executable, arguments) = NetworkNamespace.command(
            "/bin/sh", ["-c", "cd; ulimit -Sn 1024; exec \(line)"], in: network.outside.space)
        let environment = ["HOME": home, "XDG_CONFIG_HOME": nil, "PATH": path, "MYSQL_PWD": nil, "KINGBUS_CLUSTER": "shop"]
        let began = ContinuousClock.now
        let result = try await Command.run(executable, arguments, environment: environment, within: deadline)
        if !line.hasPrefix("kingbus-ctl status") {
            let text = (result.text + result.errors).suffix(3000).split(separator: "\n").map { "\n        \($0)" }.joined()
            journal.add("\(person) $ \(line): \(result.status) after \(began.duration(to: .now).milliseconds) ms\(text)")
        }
        guard result.status != .code(0), result.errors.contains("--yes"), !line.contains("--yes") else { return result }
        return try await shell(line + " --yes", as: person, within: deadline)
    }

    /// The same for a command that must end with 0.
    @discardableResult
    func succeed(_ line: String, as person: Person) async throws -> CommandResult {
        let result = try await shell(line, as: person)
        guard result.status == .code(0) else { throw CommandFailed(description: "\(line): \(result.status) \(result.errors.suffix(600))") }
        return result
    }

    /// Writes the cluster's file. It is in git, so both operators have it.
    func describe() throws {
        let priority = state.withLock { $0.priority }
        var lines = [
            "cluster: shop", "nodes: [\(allMembers.map { network.members[$0].address }.joined(separator: ", "))]", "retain-bytes: 1GiB",
            "password-file: kingbus.password",
            "users: {repl: {password-file: repl.password}, cdc: {password-file: repl.password}}",
            "servers:",
        ]
        for (index, server) in servers.enumerated() {
            let zone = plan.has(.zones) ? ", zone: \(index == 1 ? "west" : "east")" : ""
            lines.append("  \(server.name): {url: '\(url(of: server))', priority: \(server === servers.last ? priority : 100)\(zone)}")
        }
        lines += plan.failoverLines
        if plan.has(.regions) {
            let lists = [members, plan.standbyMachines].map { $0.map { "\(network.members[$0].address), \(servers[$0].name)" } }
            lines.append("regions: {main: [\(lists[0].joined(separator: ", "))], standby: [\(lists[1].joined(separator: ", "))]}")
        }
        if plan.has(.smallDisks) { lines.append("segment-size: 1MiB") }
        // Release 0.8.0 does not find the key by itself.
        let key = plan.has(.olderRelease) ? ", key-file: archive.key" : ""
        if plan.has(.archive) { lines.append("archive: {url: 'file://\(folder.path("archive"))', interval: 2s\(key)}") }
        if plan.has(.clientCertificates) {
            let both = try folder.write(folder.text("ca.pem") + folder.text("ann/shop/ca.pem"), to: "both.pem")
            let files = "ssl-ca: \(both), ssl-cert: \(folder.path("client.pem")), ssl-key: \(folder.path("client.key"))"
            lines.append("tls: {ssl-mode: verify-identity, \(files), readers: required}")
        }
        for person in Person.allCases { _ = try folder.write(lines.joined(separator: "\n") + "\n", to: "\(person)/shop/shop.yaml") }
    }

    /// Gives the colleague the password of Kingbus's user.
    func sharePassword(of person: Person) throws {
        let password = folder.text("\(person)/shop/kingbus.password")
        for other in Person.allCases { _ = try folder.writePrivate(password, to: "\(other)/shop/kingbus.password") }
    }

    // MARK: - Installing

    func dataDirectory(of machine: Int) -> String { folder.path("kb\(machine + 1)/var/lib/kingbus-shop") }

    /// Installs the bundle of a machine, and enables its node. A node that runs gets the release at its next start.
    func installNode(on machine: Int) async throws {
        let (name, programs) = ("kb\(machine + 1)", state.withLock { $0.programs })
        try await install("\(network.members[machine].address).bundle", on: name)
        if plan.has(.smallDisks), state.withLock({ $0.smallDisks[machine] == nil }) {
            try FileManager.default.createDirectory(atPath: dataDirectory(of: machine), withIntermediateDirectories: true)
            let small = try await SmallDisk(on: dataDirectory(of: machine), bytes: Self.smallDiskBytes)
            state.withLock { $0.smallDisks[machine] = small }
        }
        var flags = ["--config", folder.path("\(name)/etc/kingbus/shop/kingbus.yaml"), "--min-free", "4MiB"]
        if plan.has(.clientCertificates) { flags += ["--mysql-tls-ca", folder.path("ca.pem")] }
        let (executable, arguments) = NetworkNamespace.command("\(programs)/kingbus-node", flags, in: network.members[machine].space)
        nodes[machine].launch = Service.Launch(
            executable: executable, arguments: arguments, environment: disk.environment(of: name), log: folder.path("\(name).log"))
    }

    func installProxy() async throws {
        try await install("client.bundle", on: "app")
        let (files, admin) = (folder.path("app/etc/kingbus/shop"), allMembers.map { "https://\(network.members[$0].address):8707" })
        let options = ["--admin", admin.joined(separator: ","), "--token-file", "\(files)/read-token", "--tls-ca", "\(files)/ca.pem"]
        let (executable, arguments) = NetworkNamespace.command(
            try Repository.program("kingbus-ctl"), ["proxy", "--state-file", folder.path("app/state")] + options, in: network.outside.space)
        proxy.launch = Service.Launch(executable: executable, arguments: arguments, log: folder.path("proxy.log"))
    }

    private func install(_ bundle: String, on name: String) async throws {
        try await succeed("kingbus-node install shop/\(bundle) --prefix \(folder.path(name))", as: .ann)
    }

    // MARK: - What the nodes report

    /// The machines whose nodes run, and have no fault.
    var soundNodes: [Int] { members.filter { machine in nodes[machine].isRunning && !state.withLock { $0.disturbed.contains(machine) } } }

    /// The status of the leader, or that of another node if none leads. The start of `kingbus-ctl` would take too much processor time for this.
    func status() async throws -> NodeReport {
        var other: NodeReport?
        for machine in likelyLeaders {
            guard let report: NodeReport = try? await ask(machine, "/v1/status") else { continue }
            guard report.leader == network.members[machine].address else {
                other = other ?? report
                continue
            }
            state.withLock { $0.lastLeader = machine }
            return report
        }
        guard let other else { throw CommandFailed(description: "no node answers") }
        return other
    }

    func report() async throws -> ServersReport { try await firstAnswer(to: "/v1/servers") }

    /// The answer of the leader, or of another node if the leader gives none.
    func firstAnswer<Answer: Decodable>(to path: String, method: String = "GET", body: String? = nil) async throws -> Answer {
        for machine in likelyLeaders { if let answer: Answer = try? await ask(machine, path, method: method, body: body) { return answer } }
        throw CommandFailed(description: "no node answers")
    }

    /// The primary, and then the other servers.
    func roles() async throws -> [MySQLServer] {
        var name: String?
        try await eventually("a primary", within: .seconds(20).ifQuiet) {
            name = try await report().primary.server
            return name != nil
        }
        return servers.filter { $0.name == name } + servers.filter { $0.name != name }
    }

    private var likelyLeaders: [Int] {
        let (sound, last) = (soundNodes, state.withLock { $0.lastLeader })
        return sound.filter { $0 == last } + sound.filter { $0 != last } + allMembers.filter { !sound.contains($0) && nodes[$0].isRunning }
    }

    private func ask<Answer: Decodable>(_ machine: Int, _ path: String, method: String = "GET", body: String? = nil) async throws -> Answer
    {
        let token = folder.text("ann/shop/token").trimmingCharacters(in: .newlines)
        let options =
            [
                "-sS", "--noproxy", "*", "-m", isLongRun ? "2" : "10", "--cacert", folder.path("ann/shop/ca.pem"), "-H",
                "Authorization: Bearer \(token)", "-X", method,
            ] + (body.map { ["--json", $0] } ?? [])
        let (executable, arguments) = NetworkNamespace.command(
            "/usr/bin/curl", options + ["https://\(network.members[machine].address):8707\(path)"], in: network.outside.space)
        return try JSONDecoder().decode(Answer.self, from: try await Command.succeed(executable, arguments).output)
    }
}
