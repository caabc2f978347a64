import ClusterAPI
import Job

extension MembersAnswer {
    func role(of name: String) -> MemberStatus.Role? { members.first { $0.name == name }?.role }
}

extension MemberStatus {
    /// The member if it can be reached. Otherwise, its last reports say nothing about what it does now.
    var present: MemberStatus? { reachable ? self : nil }

    /// The role for people. Of a member that cannot be reached, it is only known whether it is a learner.
    var shownRole: String { reachable || role == .learner ? "\(role)" : Wording.absent }

    /// The release for people. A member that cannot be reached may come back with another one.
    var shownVersion: String { version.map { reachable ? $0 : "was \($0)" } ?? Wording.absent }
}

/// The releases that the members run, and the feature level of the log, as one line.
enum Releases {
    /// - Parameter featureLevel: the level of the cluster's log.
    static func text(_ members: [MemberStatus], featureLevel: UInt64) -> String {
        let versions = Set(members.compactMap(\.version)).sorted()
        let release = versions.count > 1 ? "mixed (\(versions.joined(separator: ", ")))" : versions.first ?? Wording.absent
        let text = "\(release), feature level \(featureLevel)"
        let highest = members.compactMap(\.featureLevel).max() ?? featureLevel
        guard featureLevel < highest else { return text }
        let behind = members.filter { !$0.reachable || $0.featureLevel ?? 0 < highest }.map(\.name)
        return behind.isEmpty ? text : text + ", held back by \(behind.joined(separator: ", "))"
    }
}

/// Members as a table.
enum MemberTable {
    static func text(_ members: [MemberStatus]) -> String {
        var table = Table(["MEMBER", "ROLE", "REACHABLE", "MATCH", "APPLIED", "PEER", "MYSQL", "ADMIN", "FREE", "VERSION"])
        for member in members {
            table.add([
                member.name, member.shownRole, member.reachable ? "yes" : "no", number(member.present?.matchIndex),
                number(member.present?.appliedIndex), member.peer, member.mysql ?? Wording.absent, member.admin ?? Wording.absent,
                member.present?.diskFreeBytes.map(ByteAmount.text) ?? Wording.absent, member.shownVersion,
            ])
        }
        return table.text
    }

    private static func number(_ value: UInt64?) -> String { value.map { "\($0)" } ?? Wording.absent }
}
