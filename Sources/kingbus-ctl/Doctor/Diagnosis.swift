import ClusterAPI
import ClusterSetup
import Common
import Job
import MySQLClient

/// What should be changed on a MySQL server before Kingbus reads from it.
struct Diagnosis {
    struct Finding: Codable, Hashable {
        /// The name of a variable, or of another problem.
        var name: String
        /// Nil if it is not a variable.
        @Nullable var value: String?
        /// Whether the change is necessary. Without it, Kingbus cannot use the server, or commits can be lost that replicas or clients have
        /// already seen. All other findings are advice.
        var necessary: Bool
        var meaning: String
        /// Statements that correct it. They can be run at any time.
        var sql: [String]
        /// What must be done besides, or instead.
        @Nullable var remark: String?
    }

    let findings: [Finding]

    /// - Parameters:
    ///   - tables: the server's tables without transactions.
    ///   - forFailover: whether the server must also be able to be the primary among registered servers.
    init(of facts: ObservedServer, tables: [NonTransactionalTable] = [], forFailover: Bool = false) {
        var facts = facts
        // The reader does not judge a server that is no MySQL.
        facts.checkRequirements()
        // Kingbus changes the restored settings itself, when that is safe.
        let primary = forFailover ? facts.findings(for: .primary).filter { $0.levels[.primary] != .restored } : []
        let upstream = facts.findings(for: .upstream).filter { found in
            !primary.contains { $0.name == found.name && $0.problem == found.problem }
        }
        let all = upstream.map { Finding($0, for: .upstream, facts) } + primary.map { Finding($0, for: .primary, facts) }
        findings = all.first { $0.name == "version" }.map { [$0] } ?? all + (tables.isEmpty ? [] : [Finding(tables)])
    }

    // MARK: - Text

    /// An SQL script that corrects everything. The explanations are in comments.
    var script: String {
        findings.map { finding in
            var title = finding.name
            if let value = finding.value { title += " is \(value.isEmpty ? "empty" : value)" }
            let lines = ["-- \(finding.necessary ? "necessary" : "advice"): \(title)", "--   \(finding.meaning)"]
            // Text from the server must not end a comment. The rest of it would be executed as SQL.
            return (lines + (finding.remark.map { ["--   \($0)"] } ?? []) + finding.sql.map { $0 + ";" }).map { $0.onOneLine + "\n" }
                .joined()
        }.joined(separator: "\n")
    }
}

extension Diagnosis.Finding {
    /// It has no SQL, because a conversion locks the table while it copies all rows.
    fileprivate init(_ tables: [NonTransactionalTable]) {
        self.init(
            name: "table_engines", value: nil, necessary: false,
            meaning: "These tables are non-transactional: \(Wording.list(tables.map(\.description))). A failover can lose their changes, "
                + "a clone leaves them empty, and mysqldump --single-transaction does not take a consistent snapshot of them.",
            sql: [], remark: "Convert each table with ALTER TABLE … ENGINE=InnoDB. This blocks writes to it while its rows are copied.")
    }

    /// Words a finding for a script that may be run unread.
    fileprivate init(_ found: MySQLClient.Finding, for role: Requirement.Role, _ facts: ObservedServer) {
        var remedy = found.remedy
        var isNecessary = found.levels[role] != .advice
        switch found.requirement {
        case "log_replica_updates":
            isNecessary = isNecessary || !facts.channels.isEmpty
            guard facts.release >= ServerVersion(8, 0, 11) else { break }
            remedy = Remedy(["SET PERSIST_ONLY \(found.name) = ON"], remark: "Then restart the server.")
        case "plugin_load_add" where role == .upstream:
            remedy.remark = "Then reconnect Kingbus (kingbus-ctl upstream stop, then upstream start), and run this command again."
        case "rpl_semi_sync_source_wait_point": break
        case let name where name.hasPrefix("rpl_semi_sync_") && facts.semiSyncReplicas == 0:
            // All commits would wait, and no replica could acknowledge them.
            remedy = Remedy(
                remark: "Connect Kingbus to this server first, then run this command again. Enabling semi-sync now would block commits.")
        default: break
        }
        // A person must decide about a change of replication. And at a replica, a GRANT would be a transaction that no other server has.
        // The releases of the replicas are not known here, and a privilege that one of them lacks would stop its applier.
        let isUnsafeGrant = remedy.isForPrimary && (facts.isReplicating || remedy.oldestRelease != nil)
        let isForPerson = role == .primary && (remedy.statements.contains { $0.hasPrefix("STOP REPLICA") } || isUnsafeGrant)
        let statements = isForPerson ? [] : remedy.statements
        if !isForPerson { remedy.statements = [] }
        let hint = remedy.hint(at: nil)
        let problem = found.value == nil ? "\(found.problem.prefix(1).uppercased())\(found.problem.dropFirst()). " : ""
        self.init(
            name: found.name, value: found.value, necessary: isNecessary, meaning: problem + found.meaning, sql: statements,
            remark: hint.isEmpty ? nil : hint)
    }
}
