import ClusterAPI
import Common
import LogFormat
import NodeBase
import NodeConsensus
import Raft

/// The secret files of the members, by their reports.
extension ClusterView {
    /// The report of a member that can be reached; nil for others.
    private func current(_ member: LogFormat.Member) -> ClusterReport? {
        if member.name == own.name, member.incarnation == own.incarnation { return own }
        guard let heard = heard[memberID(member)], heard.isConnected, heard.isFresh(now) else { return nil }
        return heard.report
    }

    /// Whether this node may encrypt the passwords in the log with the first secret of its file, if it leads.
    ///
    /// All members must have the same first line. Otherwise a member could not decrypt the passwords any more, or the next leader would change the
    /// secret back. If the cluster's secret is lost, a majority is enough, because no member loses a password that it can decrypt now.
    package var agreesOnSecret: Bool {
        guard let secret = own.secret else { return false }
        let reports = membership.members.compactMap(current)
        guard reports.allSatisfy({ $0.secret?.first == secret.first }) else { return false }
        return reports.count == membership.members.count || secret.lacksClusterSecret && 2 * reports.count > membership.members.count
    }

    // MARK: - Alerts

    private typealias Holder = (name: String, secret: SecretReport)

    /// What is wrong with the secret files, or whether the secret is being changed.
    package var secretAlerts: [AlertAnswer] {
        let holders: [Holder] = membership.members.compactMap { member in current(member)?.secret.map { (member.name, $0) } }
        // Without a leader, nothing can be done about it.
        guard let check = holders.first(where: { $0.name == leader })?.secret.check else { return [] }
        let settled = holders.filter { $0.secret.check == check }
        let wrong = settled.filter(\.secret.isWrong)
        guard !wrong.isEmpty else { return changeAlert(holders, check).map { [$0] } ?? [] }
        guard let right = settled.first(where: { !$0.secret.isWrong }) else { return [lossAlert(wrong)] }
        return wrong.map { holder in
            AlertAnswer(
                code: .secretWrong, subject: holder.name,
                message: "\(holder.name) cannot decrypt passwords of the cluster: its secret file is not the same as that of \(right.name)",
                hint: "Copy the file of --secret-file from \(right.name) to \(holder.name).")
        }
    }

    private func lossAlert(_ holders: [Holder]) -> AlertAnswer {
        let names = Array(Set(holders.flatMap(\.secret.unreadable))).sorted()
        let commands = [
            ("upstream", "kingbus-ctl upstream set URL --password-file FILE"), ("user ", "kingbus-ctl users passwd NAME"),
            ("server ", "kingbus-ctl servers add NAME URL --password-file FILE"),
            ("archive credentials", "kingbus-ctl archive set --credentials-file FILE"),
            ("archive key", "kingbus-ctl archive set --key-file FILE"),
        ].filter { kind, _ in names.contains { $0.hasPrefix(kind) } }.map(\.1)
        var hints: [String] = []
        if Set(holders.map(\.secret.first)).count > 1 {
            hints.append("Give all nodes the same --secret-file.")
        }
        if !commands.isEmpty {
            hints.append(
                "If you have the former secret, add it to the file on all nodes as another line. Otherwise, set the passwords "
                    + "again: \(commands.joined(separator: "; "))")
        }
        return AlertAnswer(
            code: .secretLost, subject: AlertSubject.cluster,
            message: names.isEmpty
                ? "no node has the cluster's secret, so no password can be stored"
                : "no node has the secret that these passwords are encrypted with: \(names.joined(separator: ", "))",
            hint: hints.joined(separator: " "))
    }

    /// Nil if all members only need the first line of their files.
    private func changeAlert(_ holders: [Holder], _ check: String) -> AlertAnswer? {
        guard let next = holders.first(where: \.secret.needsOther)?.secret else { return nil }
        let reasons = membership.members.compactMap { member -> String? in
            guard let report = current(member) else { return "\(member.name) is not reachable" }
            guard let secret = report.secret else { return "\(member.name) runs \(report.version), which cannot change it" }
            guard secret.first == next.first else { return "\(member.name) has another first line" }
            return secret.check == check ? nil : "\(member.name) has not received the change yet"
        }
        return AlertAnswer(
            code: .secretChange, subject: AlertSubject.cluster,
            message: "the secret file has a new first line, but the other ones are still needed: "
                + (reasons.isEmpty ? "the leader encrypts the passwords again" : reasons.joined(separator: "; ")),
            hint: "All nodes need the same first line. Change the file where it differs.")
    }
}
