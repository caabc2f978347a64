import ClusterAPI
import Common
import Job
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase
import Synchronization

/// Runs `CLONE INSTANCE` at a server, and follows it through the server's restart.
///
/// The server itself shows how far the copy is, so a command that was killed finds its place again.
package struct CloneCopy {
    /// A user of the recipient. The copy replaces all accounts, so there are two: one for before, and one for after.
    package struct Login: Sendable {
        var url: MySQLURL
        var password: SecretBytes?

        package init(url: MySQLURL, password: SecretBytes?) {
            self.url = url
            self.password = password
        }

        func connect(waiting time: Duration = .seconds(60)) throws(ClientError) -> MySQLSession {
            var options = MySQLConnection.Options()
            options.answerTimeoutMilliseconds = UInt64(time / .milliseconds(1))
            (options.linkTimeoutMilliseconds, options.programName) = (60_000, "kingbus-ctl")
            return MySQLSession(try MySQLConnection(to: url, password: password, options: options)) { error, _ in ToolError(server: error) }
        }
    }

    enum State: Equatable {
        /// No copy was begun for this command.
        case none
        /// With the bytes that are copied, and all bytes.
        case copying(UInt64, of: UInt64)
        case failed(String)
        /// The server has started with the copy, and is not registered with it yet. It is untouched if it has committed nothing since.
        case complete(isUntouched: Bool)
    }

    /// How long the server may need to start with the copy.
    private static let restartTime = Duration.seconds(600)
    /// How often commits that wait behind the ``WriteBarrier`` are ended.
    private static let barrierInterval = Duration.milliseconds(500)
    /// MySQL's error for a copy that is complete, at a server that no supervisor starts again.
    private static let noRestart = ErrorCode(rawValue: 3707)
    /// It is saved before a copy begins, and the leader removes it afterwards. So it tells this copy from an earlier one.
    private static let marker = "clone_valid_donor_list"

    var logins: [Login]
    let report: (String) -> Void

    /// The first login that the server accepts.
    func connect() throws(ClientError) -> (session: MySQLSession, login: Login) {
        do throws(ClientError) { return (try logins[0].connect(), logins[0]) } catch {
            guard case .refused = error.code, let other = logins.dropFirst().first, let session = try? other.connect() else {
                throw error
            }
            return (session, other)
        }
    }

    /// What a known server presents instead of its issuer; nil if that has not changed, or if the server does not respond.
    func newIssuer() -> NewIssuer? {
        guard logins[0].url.issuer != nil else { return nil }
        do throws(ClientError) { _ = try connect() } catch { return error.newIssuer }
        return nil
    }

    static func state(at session: MySQLSession) throws(ClientError) -> State {
        let rows: ResultSet
        do throws(ClientError) {
            rows = try session.connection.query(
                """
                SELECT s.STATE, s.ERROR_MESSAGE, v.VARIABLE_SOURCE, (SELECT SUM(DATA) FROM performance_schema.clone_progress), \
                (SELECT SUM(ESTIMATE) FROM performance_schema.clone_progress), s.GTID_EXECUTED, @@GLOBAL.gtid_executed \
                FROM performance_schema.clone_status s, \
                performance_schema.variables_info v JOIN performance_schema.persisted_variables p USING (VARIABLE_NAME) \
                WHERE v.VARIABLE_NAME = '\(marker)' AND p.VARIABLE_VALUE LIKE '%\(ObservedServer.copyMarker)' \
                AND s.BEGIN_TIME >= v.SET_TIME - INTERVAL 1 SECOND
                """)
        } catch {
            // Without the plugin, there are no such tables.
            guard case .server = error.code else { throw error }
            return .none
        }
        guard !rows.rows.isEmpty else { return .none }
        // With PAD_CHAR_TO_FULL_LENGTH in the server's sql_mode, the state ends with spaces.
        let values = (0..<7).map { (rows.text(row: 0, column: $0) ?? "").replacing(/\ +$/, with: "") }
        if values[0] == "Failed" { return .failed(values[1]) }
        if values[0] == "Completed", values[2] == "PERSISTED" {
            return .complete(isUntouched: (try? GTIDSet(parsing: values[5])) == (try? GTIDSet(parsing: values[6])))
        }
        return .copying(UInt64(values[3]) ?? 0, of: UInt64(values[4]) ?? 0)
    }

    /// Replaces the data of the recipient. If MySQL refuses before it has deleted anything, the recipient is set back.
    ///
    /// - Parameters:
    ///   - donor: its URL, and the password of its user.
    ///   - tls: for the recipient's connection to the donor, with the paths of the recipient's machine.
    ///   - plugins: those of the donor. MySQL requires them at the recipient.
    func run(at recipient: CloneSubject, from donor: Login, tls: LinkTLS, plugins: [ServerPlugin]) async throws(ToolError) {
        let (facts, address) = (recipient.facts, HostPort(host: donor.url.host, port: donor.url.port))
        let missing = plugins.filter { plugin in !recipient.plugins.contains { $0.name == plugin.name } }
        let (session, copying): (MySQLSession, MySQLSession)
        do throws(ClientError) {
            let first = try connect()
            (session, copying) = (first.session, try first.login.connect(waiting: .seconds(30 * 86_400)))
        } catch {
            var error = ToolError(server: error)
            error.apiCode = APIErrorCode.notCopied.rawValue
            throw error
        }
        // The copy brings the donor's channel. It must not start before the leader has checked the server, and no client may write there.
        var statements = facts.isReplicating ? ["STOP REPLICA"] : []
        // A server cannot have the old and the new plugin for semi-synchronous replication together.
        let rivals = recipient.plugins.filter { plugin in
            missing.contains { ReplicationWords.oldName(of: $0.name) == ReplicationWords.oldName(of: plugin.name) }
        }
        statements += facts.despiteReadOnly(rivals.map { "UNINSTALL PLUGIN \($0.name)" } + missing.map(\.installation))
        statements += Requirement.readOnlyStart
        statements += [
            "SET PERSIST_ONLY skip_replica_start = ON",
            "SET PERSIST \(Self.marker) = \(SQLText.quoted("\(address),\(ObservedServer.copyMarker)"))",
        ]
        let files = [("ca", tls.isVerified ? tls.authority : nil), ("cert", tls.certificate), ("key", tls.key)]
        statements += files.compactMap { name, path in path.map { "SET GLOBAL clone_ssl_\(name) = \(SQLText.quoted($0))" } }
        let password = donor.password?.withBytes { String(decoding: $0, as: UTF8.self) } ?? ""
        let clone =
            "CLONE INSTANCE FROM \(SQLText.quoted(donor.url.user))@\(SQLText.quoted(address.host)):\(address.port) IDENTIFIED BY "
            + SQLText.quoted(password) + (tls.mode == .preferred && donor.url.issuer == nil || tls.mode == .disabled ? "" : " REQUIRE SSL")
        let barrier = WriteBarrier(session: session, own: [session, copying].map(\.connection.connectionID), nodeUser: donor.url.user)
        do throws(ToolError) {
            for session in [session, copying] { try session.use(.standard) }
            try barrier.keepOutClients()
            let before = try session.gtids("@@GLOBAL.gtid_executed")
            for statement in statements { try session.query(statement) }
            // The marker comes first. Otherwise the leader would take the waiting for a wrong setting, and switch it off.
            try barrier.holdCommits(with: recipient.plugins.filter { !rivals.contains($0) } + missing)
            let written = try session.gtids("@@GLOBAL.gtid_executed").subtracting(before).committed(at: facts.serverUUID)
            guard written.isEmpty else { throw ToolError(.failure, "a client has just committed \(written.brief) on the server") }
            // It would refuse the deletion of its tables. `read_only` stays on.
            if facts.isSuperReadOnly { try session.query("SET GLOBAL super_read_only = OFF") }
        } catch { throw failure(error.reason, of: recipient, behind: barrier) }
        let end = Ending()
        // Only the thread uses it from here on.
        nonisolated(unsafe) let connection = copying.connection
        WorkerThread {
            do throws(ClientError) {
                try connection.query(clone)
                end.result.withLock { $0 = .some(nil) }
            } catch { end.result.withLock { $0 = error } }
        }.detach()
        var (reportAt, checkAt) = (Deadline.now + .seconds(2), Deadline.now)
        while true {
            await Deadline.pause(for: .milliseconds(200))
            guard let error = end.result.withLock({ $0 }) else {
                if Deadline.now > checkAt {
                    endWaitingCommits(behind: barrier)
                    checkAt = Deadline.now + Self.barrierInterval
                }
                if Deadline.now > reportAt, let state = try? Self.state(at: session) { reportAt = report(state) }
                continue
            }
            if error?.code == .server(Self.noRestart) {
                report("the clone is complete, but no supervisor restarts mysqld at \(session.endpoint); start it now")
            } else if let error, error.code != .closed, error.code != .unreachable, error.code != .silent {
                throw failure(error.failure(of: clone), of: recipient, behind: barrier)
            }
            return try await wait()
        }
    }

    /// A failure only delays the copy, and is usual while the server restarts.
    private func endWaitingCommits(behind barrier: WriteBarrier) {
        try? barrier.endWaitingCommits { () throws(ClientError) in try connect().session }
    }

    private final class Ending: Sendable {
        /// Set when the statement has ended.
        let result = Mutex<ClientError??>(nil)
    }

    /// - Returns: when to report again.
    private func report(_ state: State) -> ContinuousClock.Instant {
        if case .copying(let done, let all) = state, all > 0 { report("\(ByteAmount.text(done)) of \(ByteAmount.text(all)) copied") }
        return Deadline.now + .seconds(10)
    }

    /// Waits until the server runs with the copy.
    func wait() async throws(ToolError) {
        var deadline = Deadline(after: Self.restartTime, pollingEvery: .milliseconds(500))
        var reportAt = Deadline.now + .seconds(10)
        var reason = "it does not respond"
        repeat {
            do throws(ClientError) {
                switch try Self.state(at: try connect().session) {
                case .complete: return
                case .failed(let message): throw ClientError(.unsupported, at: "", message)
                case .none: throw ClientError(.unsupported, at: "", "the server restarted without the cloned data")
                case let state:
                    deadline.restart()
                    if Deadline.now > reportAt { reportAt = report(state) }
                }
            } catch {
                guard error.code != .unsupported else {
                    throw ToolError(
                        .failure, "the clone failed: \(error.reason)", hint: "correct the cause of this error, and run the command again")
                }
                reason = error.reason
            }
        } while await deadline.pause()
        throw ToolError(.timedOut, "the server has not restarted after the clone: \(reason)", hint: "start it, and run the command again")
    }

    /// Sets the recipient back if it still has its data, and returns the error.
    private func failure(_ reason: String, of recipient: CloneSubject, behind barrier: WriteBarrier) -> ToolError {
        let facts = recipient.facts
        let hint = "correct the cause of this error, and run the command again"
        endWaitingCommits(behind: barrier)
        guard let session = try? connect().session, let now = try? CloneSubject(of: session.connection),
            (try? session.query(
                "SELECT 1 FROM performance_schema.clone_progress WHERE STAGE = 'DROP DATA' AND STATE <> 'Not Started' AND "
                    + "BEGIN_TIME > (SELECT SET_TIME FROM performance_schema.variables_info WHERE VARIABLE_NAME = '\(Self.marker)')"))?.rows
                .isEmpty != false,
            now.databases == recipient.databases
        else { return ToolError(.failure, "the clone failed, and the server's data may have been deleted: \(reason)", hint: hint) }
        let saved = [Self.marker, "skip_replica_start", "read_only", "super_read_only"].map { name in
            facts.persisted?[name].map { "SET PERSIST_ONLY \(name) = \(name == Self.marker ? SQLText.quoted($0) : $0)" }
                ?? "RESET PERSIST IF EXISTS \(name)"
        }
        // The server keeps its data, so the commits that this confirms are not deleted.
        var statements = [WriteBarrier.release(with: now.plugins, former: facts)].compactMap(\.self) + saved
        if now.plugins != recipient.plugins { statements.append("SET GLOBAL super_read_only = OFF") }
        statements += now.plugins.filter { !recipient.plugins.contains($0) }.map { "UNINSTALL PLUGIN \($0.name)" }
        statements += recipient.plugins.filter { !now.plugins.contains($0) }.map(\.installation)
        if facts.isSuperReadOnly { statements.append("SET GLOBAL super_read_only = ON") }
        if facts["transaction_read_only"] != "ON" || facts.hasUnfinishedCopy { statements.append("SET GLOBAL transaction_read_only = OFF") }
        if facts.isReplicating { statements.append(facts.onDefaultChannel("START REPLICA")) }
        for statement in statements { _ = try? session.query(statement) }
        return ToolError(
            .failure, "the clone failed, and the server still has its data: \(reason)", hint: hint, apiCode: .notCopied)
    }
}
