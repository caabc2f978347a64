import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeFailover
import NodeUpstream

/// Alerts about a registered server that Kingbus cannot use: it refuses logins, is unreachable, or another server has its address.
extension ServerOverview {
    /// The alert if Kingbus cannot log in to the server, or if the server would refuse clients.
    func loginAlert(_ server: RegisteredServer) -> ServerAlert? {
        let name = server.name
        guard name != justRegistered, let error = loginFailures[name] else { return refusedClientsAlert(server) }
        guard error.newIssuer == nil else {
            return ServerAlert(code: .serverLogin, predicate: "is not trusted: \(error.reason)", hint: server.newIssuerHint)
        }
        guard !error.isDiskFull else {
            return ServerAlert(
                code: .serverLogin, predicate: "cannot respond to Kingbus because its disk is full: \(error.reason)",
                hint: "Free space on the disks of its data directory and its tmpdir.")
        }
        let hint =
            switch error.code {
            case .refused(.accessDenied), .refused(.accessDeniedNoPassword): wrongPasswordHint(server)
            case .refused(.accountLocked) where isPrimary(server): accountHint(server, "ACCOUNT UNLOCK")
            case .refused(.passwordExpired) where isPrimary(server):
                "In the following statement, replace the dots with the account's current password. "
                    + accountHint(server, "IDENTIFIED BY '…' PASSWORD EXPIRE NEVER")
            case .refused(.tooManyConnections): maxConnectionsHint(server)
            case .tls where error.remedy != nil: error.remedy ?? ""
            case .refused(.hostBlocked): ConnectErrors.remedy.hint(at: name)
            default:
                "If this persists, check the Kingbus account on that server, and read the server's error log."
                    + (isPrimary(server) ? " \(UpstreamFailure.accountCaution)" : "")
                    + (error.code == .silent ? Self.killAdvice(server) : "")
            }
        return ServerAlert(code: .serverLogin, predicate: "does not accept logins from Kingbus: \(error.reason)", hint: hint)
    }

    /// The alert if Kingbus can log in to the server, but clients cannot.
    private func refusedClientsAlert(_ server: RegisteredServer) -> ServerAlert? {
        let facts = view[server.name].facts
        // Only for replicas: Kingbus itself sets `offline_mode` on a former primary, and the primary has the alert `primary_closed`.
        if server.standing == .member, settings.primary?.server != server.name, facts?.isOffline == true {
            let hint = Remedy(["SET GLOBAL offline_mode = OFF"]).hint(at: server.name)
            return ServerAlert(code: .serverLogin, predicate: "has offline_mode=ON and refuses client connections", hint: hint)
        }
        guard facts?.hasFreeConnection == false else { return nil }
        return ServerAlert(code: .serverLogin, predicate: "has reached max_connections", hint: maxConnectionsHint(server))
    }

    /// The hint to register the password again. It adds the other likely causes: a replica was restored from a snapshot with an old
    /// password, a former primary has missed a password change, or a server that does not respond at all was reinstalled.
    private func wrongPasswordHint(_ server: RegisteredServer) -> String {
        let isReplica = server.standing == .member && !isPrimary(server)
        var hint = isReplica ? "\(AlertAnswer.snapshotHint(for: server.address)) Otherwise run" : "Run"
        hint += " kingbus-ctl servers add \(server.name) \(ShellText.word(server.url)) --password-file FILE."
        if server.standing != .member {
            hint += " If the password was changed while the server was away, it keeps the old password until it replicates."
            if server.standing == .left { hint += " \(AlertAnswer.snapshotHint(for: server.address))" }
        }
        if isPrimary(server) {
            let restored = " If it was restored from a snapshot taken before a password rotation, run kingbus-ctl failover --force."
            return hint + " \(UpstreamFailure.passwordCaution)" + (view[server.name].facts == nil ? restored : "")
        }
        return view[server.name].facts == nil ? hint + " \(Self.replacementHint(server))" : hint
    }

    /// The hint that repairs the Kingbus account on the primary, with an ALTER USER that ends in `change`. The statement stays out of the
    /// binlog. Otherwise it would wait for an ACK, and block all logins.
    private func accountHint(_ primary: RegisteredServer, _ change: String) -> String {
        let user = SQLText.quoted((try? MySQLURL(parsing: primary.url).user) ?? "")
        let account = view[primary.name].facts?.grants?.account ?? user
        return Remedy(["SET sql_log_bin = 0", "ALTER USER \(account) \(change)"]).hint(at: primary.name)
            + " Kingbus logs in again within a minute. To make this change on the replicas, or on a server that is read-only after a "
            + "restart, see runbook-risks.md."
    }

    /// Advice with a leading space for a former primary that may still have blocked commits; otherwise empty. A CREATE USER that waits for
    /// an ACK there blocks all logins, so Kingbus may be unable to kill its session. The advice is SIGKILL, because a clean shutdown would
    /// confirm the blocked commits to their clients.
    static func killAdvice(_ server: RegisteredServer) -> String {
        [.left, .fenced].contains(server.standing)
            ? " If it is running but all logins hang, kill \(server.name) with SIGKILL and restart it." : ""
    }

    private func maxConnectionsHint(_ server: RegisteredServer) -> String {
        // A switchover must make the primary read-only, so it is advised only while Kingbus can log in there.
        let canSwitchOver = isPrimary(server) && loginFailures[server.name] == nil && decision.hasSwitchoverTarget
        return "If this persists, log in to \(server.name) as an administrator, and kill sessions or raise max_connections. "
            + "Kill administrators' sessions first: Kingbus needs the connection that MySQL reserves for administrators."
            + (canSwitchOver ? " Or move the application to another server with kingbus-ctl switchover." : "")
    }

    /// The alert about a server that has not responded to this node. It depends on whether other nodes reach the server.
    func noResponseAlert(_ server: RegisteredServer) -> ServerAlert? {
        let name = server.name
        if isPrimary(server), view.isPrimaryUnreachable { return primaryGoneAlert(server) }
        guard loginFailures[name] == nil else { return nil }
        guard cluster.members(reaching: name).isEmpty else {
            return ServerAlert(
                code: .serverUnknown, predicate: "has not responded to \(cluster.own.name) in the last few seconds",
                hint: "If this persists, check the network between the node and the server, and the server's load.")
        }
        return ServerAlert(
            code: .serverUnsuitable, predicate: "is unreachable",
            hint: "Start \(name) again.\(Self.killAdvice(server)) "
                + "If it is permanently gone, remove it with kingbus-ctl servers remove \(name). " + Self.replacementHint(server))
    }

    /// The alert if Kingbus must not manage the server that responds at a registered address: it has another `server_uuid`, or it is a
    /// member of a replication group.
    func unmanagedAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard let reason = server.reasonToLeaveAlone(facts) else { return nil }
        let name = server.name
        var steps = isPrimary(server) && !facts.isGroupMember ? ["Run kingbus-ctl failover --force."] : []
        // A replacement usually keeps the server_id, and then skips the registered server's transactions. Only a clone can provide them.
        let hasSkipped = !facts.isGroupMember && !view.required.subtracting(facts.executed).committed(at: server.serverUUID).isEmpty
        if hasSkipped { steps.append(Remedy(needsCopy: true).hint(at: name)) }
        steps.append("Run kingbus-ctl servers remove \(name).")
        if !facts.isGroupMember {
            steps.append("Run kingbus-ctl servers add \(name) \(ShellText.word(server.url)) --password-file FILE --yes.")
        }
        return ServerAlert(
            code: .serverOther, predicate: "is not being managed by Kingbus: \(reason)", hint: steps.joined(separator: " "),
            needsCopy: hasSkipped)
    }

    /// The alert if the primary refuses new logins of Kingbus for a lasting reason. It comes in addition to `server_login`, and has its own
    /// code so that monitoring can distinguish it from a refusal by a replica, which blocks no commits.
    func primaryLoginAlert(_ server: RegisteredServer) -> ServerAlert? {
        guard isPrimary(server), server.name != justRegistered, let error = loginFailures[server.name] else { return nil }
        // Without an open connection, the primary counts as unreachable, and has that alert.
        guard error.newIssuer == nil || view[server.name].facts != nil else { return nil }
        if error.badCertificate != nil {
            let remedy = error.newIssuer == nil ? error.remedy ?? "" : server.newIssuerHint
            return ServerAlert(
                code: .primaryLogin,
                predicate: "is the primary, and new TLS connections to it fail; commits will block once the nodes' existing connections "
                    + "are used up", hint: "Do not restart any node or server until this is fixed. \(remedy)")
        }
        guard case .refused = error.code, !error.isTransient else { return nil }
        return ServerAlert(
            code: .primaryLogin,
            predicate: "is the primary and refuses Kingbus's logins; commits will block once the nodes' existing connections are used up",
            hint: "Do not restart any node until this is fixed. \(UpstreamFailure.accountCaution)")
    }

    /// The hint for a server that was reinstalled, or is to be.
    private static func replacementHint(_ server: RegisteredServer) -> String {
        "To replace it with an empty server of the primary's release, run \(cloneCommand(server)) --login ADMIN."
    }
}

extension RegisteredServer {
    /// What to do if the server has a ``NewIssuer``. Without a login, Kingbus cannot see whether it still has its data.
    package var newIssuerHint: String {
        "If you have replaced its certificate, run kingbus-ctl servers add \(name) \(ShellText.word(url)) --yes. "
            + "If you have rebuilt it with the primary's release, run \(ServerOverview.cloneCommand(self)) --login ADMIN. "
            + "Otherwise find out which host has its address."
    }
}
