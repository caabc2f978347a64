import ClusterAPI
import Common
import Glibc
import Job
import LogFormat
import MySQLWire
import NodeBase
import Terminal

/// `rotate`: changes the passwords that the cluster can change itself, while clients write.
///
/// The new password of Kingbus's user is in a file before any server has it. A run that finds this file, or a server with an older password,
/// finishes that change and begins no other one: MySQL keeps only two passwords.
package struct RotateJob: PlannedJob {
    package enum Password: String, CaseIterable, Sendable {
        /// That of Kingbus at the MySQL servers.
        case servers
        /// That of the registered servers at the nodes.
        case replicas
    }

    private struct JSONResult: Encodable {
        var changed: [String]
        var behind: [String]
    }

    /// How long the replicas may need to apply the new password.
    private static let replicationTime = Duration.seconds(20)

    private let client: AdminClient
    private let passwords: [Password]
    private let file: String
    /// The other files of the cluster configuration file that have the password.
    private var copies: [String] = []
    private var changes: [String] = []
    private var warnings: [String] = []
    /// Whether an earlier run has stored a new password for some servers only.
    private var isUnfinished = false
    /// Kingbus's user at the primary.
    private var account = (user: "", server: "")

    private var pendingFile: String { file + ".new" }

    /// A new password for a MySQL account. A replica takes at most 32 characters, and `validate_password` wants all kinds of them.
    package static func makePassword() throws(ToolError) -> String {
        do { return "Kb0-\(try Sealer.randomText(bytes: 14))" } catch { throw ToolError(.failure, "\(error)") }
    }

    /// Names the users whose passwords no rotation changes, because their readers would lose their access. Each user has a line with its command.
    ///
    /// The commands are not `apply`, because that changes only a password whose file the cluster's file names, and ends no connection.
    package static func notice(aboutUsers users: [(name: String, passwordFile: String?)], cluster: String?) -> [String] {
        ["the passwords of these users, who can read the whole binlog, are not rotated: \(Wording.list(users.map(\.name)))"]
            + users.map { name, known in
                let file = known ?? "\(name).password"
                return "after a leak, write a new password to \(file), and run: "
                    + ApplyPlan.command(toSetPasswordOf: name, from: file, cluster: cluster)
            }
    }

    /// - Parameters:
    ///   - file: gets the new password of Kingbus's user; nil for the first one of `listed` that has it.
    ///   - listed: see ``ClusterFile/passwordFiles``.
    ///   - cluster: the value of `-c`, for the commands that it prints.
    ///   - replicaPasswordFile: see ``ClusterAccess/replicaPasswordFile``.
    package init(
        _ passwords: [Password], file: String?, listed: [(user: String, path: String)], cluster: String?, replicaPasswordFile: String?,
        _ client: AdminClient
    ) async throws(ToolError) {
        (self.client, self.passwords) = (client, passwords)
        let (status, servers) = (try await client.call(API.status), try await client.call(API.servers))
        let primary = servers.servers.first { $0.name == servers.primary.server }
        account = (Self.user(at: primary) ?? "", primary?.name ?? "")
        let files = PasswordFiles(of: account.user, named: file, listed: listed)
        (self.file, copies) = (files.updated.first ?? "", Array(files.updated.dropFirst()))
        guard !servers.servers.isEmpty else {
            throw ToolError(.failure, "no server is registered", hint: "see kingbus-ctl upstream set and kingbus-ctl users passwd")
        }
        if passwords.contains(.servers) {
            guard !files.updated.isEmpty else {
                throw ToolError(
                    .usage, "there is no file to save the new password in, and kingbus-ctl bypass needs that password",
                    hint: "specify a file with --password-file")
            }
            try await planServers(servers)
            warnings += files.shared.map {
                "\($0) keeps the old password of \(account.user), because another account uses that file; "
                    + "set the password-file of the servers with \(account.user) to \(files.updated[0])"
            }
        }
        if Set(passwords) == Set(Password.allCases), case let users = try await client.call(API.users).users, !users.isEmpty {
            let readers = users.map { ($0.name, $0.name == ClusterAccess.replicaUser ? replicaPasswordFile : nil) }
            warnings += Self.notice(aboutUsers: readers, cluster: cluster)
        }
        guard passwords.contains(.replicas) else { return }
        changes.append(
            "\(ClusterSettings.serverUser): change the password with which the replicas log in to the nodes, "
                + "and close all other sessions that used the old one"
        )
        let registered = servers.servers.map(\.serverUUID)
        let others = status.replicas.filter { $0.user == ClusterSettings.serverUser && !registered.contains($0.serverUUID ?? "") }
        if !others.isEmpty {
            warnings.append(
                "these binlog clients are not registered servers, and will lose access; attach them with another user: "
                    + Wording.list(others.map(\.shownName)))
        }
    }

    private mutating func planServers(_ servers: ServersAnswer) async throws(ToolError) {
        var request = ServerPasswordChange()
        request.dryRun = true
        let plan = try await client.call(API.changeServerPassword, request)
        isUnfinished = !plan.behind.isEmpty
        let change =
            isUnfinished || access(pendingFile, F_OK) == 0
            ? "finish the password change that is in progress"
            : "set a new password on the primary, and write it to \(Wording.list([file] + copies))"
        changes.append("\(Wording.list(plan.accounts)): \(change); the old password stops working")
        let others = servers.servers.filter { Self.user(at: $0) != account.user }.map(\.name)
        if !others.isEmpty { warnings.append("Kingbus uses a different account on \(Wording.list(others)); its password is not rotated") }
    }

    private static func user(at server: ServerStatus?) -> String? { server.flatMap { try? MySQLURL(parsing: $0.url).user } }

    package func propose(in dialogue: Dialogue) throws(ToolError) -> Bool { try dialogue.allows(changes, warnings: warnings) }

    /// - Returns: false if the old password of Kingbus's user still works, or a file does not have the new one.
    package func perform(in dialogue: Dialogue) async throws(ToolError) -> Bool {
        var (lines, changed, behind): ([String], [Password], [String]) = ([], [], [])
        var isDone = true
        if passwords.contains(.servers) {
            behind = try await changeAtServers()
            // The run may have finished the change of a colleague.
            let hasPassword = try await age(of: file) == .present
            let failures = hasPassword ? try updateCopies() : copies.map { "\($0) does not have the new password" }
            isDone = behind.isEmpty && hasPassword && failures.isEmpty
            let advice =
                hasPassword
                ? "share \(file) with the other operators"
                : "get the password from the operator who started the change, or run: kingbus-ctl rotate servers"
            if behind.isEmpty { changed.append(.servers) }
            lines.append(
                behind.isEmpty
                    ? "the Kingbus account has a new password on all servers; kingbus-ctl bypass needs it, so \(advice)"
                    : "the old password still works, because the new one has not reached \(Wording.list(behind)); "
                        + "when it has, run: kingbus-ctl rotate servers")
            lines += failures
        }
        if passwords.contains(.replicas) {
            let late = try await client.requestWithRetries(API.changeReplicaPassword, NoParameters()).decoded().behind
            changed.append(.replicas)
            behind += late.filter { !behind.contains($0) }
            lines.append("the replicas have a new password" + (late.isEmpty ? "" : "; Kingbus sets it on \(Wording.list(late)) later"))
            // The password of the proxies' account is derived from that one.
            var request = ProxyAccountChange()
            request.onlyExisting = true
            if let warning = try await client.setProxyAccount(request).warning { dialogue.warn(warning) }
        }
        try dialogue.print(result: JSONResult(changed: changed.map(\.rawValue), behind: behind)) { lines.map { $0 + "\n" }.joined() }
        return isDone
    }

    /// - Returns: nil if the file cannot be read.
    private func age(of path: String) async throws(ToolError) -> PasswordAnswer.Age? {
        guard let password = try? SecretFile.read(path) else { return nil }
        return try await client.call(API.comparePassword, PasswordQuestion(user: account.user, server: account.server, password: password))
            .age
    }

    /// - Returns: the servers that do not accept the new password yet.
    private func changeAtServers() async throws(ToolError) -> [String] {
        var request = ServerPasswordChange()
        // A colleague may have finished that change, and made another one since.
        if try await age(of: pendingFile) == .former { unlink(pendingFile) }
        if access(pendingFile, F_OK) == 0 {
            request.password = try SecretFile.read(pendingFile)
        } else if !isUnfinished {
            request.password = try Self.makePassword()
            try TextFile.write((request.password ?? "") + "\n", to: pendingFile, mode: 0o600)
        }
        var answer = try await client.requestWithRetries(API.changeServerPassword, request).decoded()
        if let password = request.password {
            try save(password)
            // The run may be interrupted after the old password has stopped working. It reports the failures at its end.
            _ = try updateCopies()
        }
        let deadline = Deadline(after: Self.replicationTime, pollingEvery: .milliseconds(500))
        while !answer.behind.isEmpty, await deadline.pause() {
            answer = try await client.requestWithRetries(API.changeServerPassword, request).decoded()
        }
        guard answer.behind.isEmpty else { return answer.behind }
        // The leader refuses until its dump with the new password runs.
        let patience = Deadline(after: Self.replicationTime, pollingEvery: .milliseconds(500))
        while await patience.pause() { if try await isReading() { break } }
        request.discard = true
        answer = try await client.requestWithRetries(API.changeServerPassword, request).decoded()
        if answer.behind.isEmpty { unlink(pendingFile) }
        return answer.behind
    }

    private func isReading() async throws(ToolError) -> Bool { try await client.call(API.status).upstream.state == .running }

    /// Copies the password from ``file``. A file that cannot be written does not stop the others.
    ///
    /// - Returns: a line for each file that still has the old password.
    private func updateCopies() throws(ToolError) -> [String] {
        let password = try SecretFile.read(file)
        return copies.filter { (try? SecretFile.read($0)) != password }.compactMap { copy in
            do throws(ToolError) { try TextFile.write(password + "\n", to: copy, mode: 0o600) } catch {
                return "\(copy) does not have the new password; copy \(file) there (\(error))"
            }
            return nil
        }
    }

    /// Replaces the password in its file, and in the `user.sql` of `init` beside it.
    private func save(_ password: String) throws(ToolError) {
        let script = (file.lastIndex(of: "/").map { String(file[...$0]) } ?? "") + "user.sql"
        if let old = try? SecretFile.read(file), let text = try TextFile.read(script), text.contains(SQLText.quoted(old)) {
            try TextFile.write(text.replacing(SQLText.quoted(old), with: SQLText.quoted(password)), to: script, mode: 0o600)
        }
        try TextFile.write(password + "\n", to: file, mode: 0o600)
    }
}
