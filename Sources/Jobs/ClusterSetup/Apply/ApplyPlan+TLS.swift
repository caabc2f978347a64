import ClusterAPI
import Common
import Job
import LogFormat
import MySQLWire
import Terminal

/// The part of the plan for the key `tls`.
///
/// The servers get the new options first, and the cluster stores the rule last. A stored rule that does not work would stay after the key is
/// removed from the file, and the next former primary would get it.
extension ApplyPlan {
    /// The settings of the file, or else those of the cluster. Only `readers: required` ends `readers: optional`, so that a deleted line
    /// cuts off no reader.
    var tls: TLSSettings {
        guard var tls = file.tls else { return status.tlsSettings }
        // Until all members are upgraded, no user needs TLS.
        tls.isOptional = isUpgraded && !tls.isRequired && (tls.isOptional || status.tlsSettings.isOptional)
        return tls
    }

    /// Whether no member runs release 0.8.0.
    var isUpgraded: Bool { status.featureLevel >= FeatureLevel.nine.rawValue }

    /// See ``ServerJoin/replicationTLS``.
    var replicationTLS: LinkTLS? { tls.ofReplicas == status.tlsSettings.ofReplicas ? nil : tls.ofReplicas ?? LinkTLS() }

    /// This comes before the steps for the servers.
    mutating func prepareTLS() {
        if tls.isOptional, file.tls?.isOptional != true {
            warnOnce("the cluster has readers: optional, so no binlog client needs TLS; readers: required under tls ends that")
        }
        guard case let present = status.tlsSettings, tls != present else { return }
        for path in [tls.servers, tls.replicas].compactMap({ $0?.authority }) where (try? TextFile.read(path))?.contains("\0-") == true {
            warnOnce(
                "\(path) contains a NUL byte (MySQL's own ca.pem ends with one), so the certificate after it is ignored; "
                    + "remove the byte with tr -d '\\0'")
        }
        let beginsToRequire = tls.isRequired && !present.isRequired
        changesChannels = changesChannels || beginsToRequire || tls.ofReplicas != nil && tls.ofReplicas != present.ofReplicas
    }

    /// This is the last step.
    mutating func planTLS(_ servers: ServersAnswer) {
        var wanted = tls
        let present = status.tlsSettings
        if !untestedServers.isEmpty, Self.needsTest(wanted.servers, after: present.servers) {
            withhold("to", untestedAt: untestedServers)
            wanted.servers = present.servers
        }
        if !untestedReplicas.isEmpty,
            Self.needsTest(wanted.ofReplicas, after: present.ofReplicas) || wanted.isRequired && !present.isRequired
        {
            withhold("from", untestedAt: untestedReplicas)
            (wanted.replicas, wanted.isRequired) = (present.replicas, wanted.isRequired && present.isRequired)
            wanted.isOptional = !wanted.isRequired && (wanted.isOptional || present.isOptional)
        }
        store(wanted, servers)
    }

    /// Whether a link that works with the old options may fail with the new ones.
    private static func needsTest(_ new: LinkTLS?, after old: LinkTLS?) -> Bool {
        guard let new else { return false }
        let old = old ?? LinkTLS()
        let files = [(new.authority, old.authority), (new.certificate, old.certificate), (new.key, old.key)]
        return old.isWeaker(than: new) || files.contains { $0 != nil && $0 != $1 }
    }

    private mutating func withhold(_ direction: String, untestedAt names: [String]) {
        warnings.append(
            "the new TLS settings for connections \(direction) the MySQL servers are not saved in the cluster, because they could not "
                + "be tested successfully on \(Wording.list(names)); see the other warnings and kingbus-ctl servers list, "
                + "then run the command again")
        isIncomplete = true
    }

    private mutating func store(_ wanted: TLSSettings, _ servers: ServersAnswer) {
        let present = status.tlsSettings
        func change(_ links: String, _ old: LinkTLS?, _ new: LinkTLS?) -> String? {
            guard old != new else { return nil }
            let isWeaker = (new ?? LinkTLS()).isWeaker(than: old ?? LinkTLS())
            let subject = isWeaker ? "WEAKEN connections" : "connections"
            return "\(subject) \(links): \(new?.options ?? "no setting") instead of \(old?.options ?? "no setting")"
        }
        // Without a rule, the replicas on the nodes' machines check the nodes' names.
        let checking = servers.servers.filter { $0.replicationTLS?.hasPrefix("verify-identity") == true }.map(\.name)
        let losesNames = present.replicas?.isVerified != true && wanted.replicas?.mode == .verifyCA && !checking.isEmpty
        let exempt = wanted.isOptional || !isUpgraded ? "" : " on loopback, and from users that were created before release 0.9.0"
        let readers =
            wanted.isRequired
            ? "reject binlog clients without TLS, also on loopback, and close their connections"
            : "WEAKEN the nodes: accept binlog clients without TLS\(exempt)"
        let changes = [
            change("to the MySQL servers", present.servers, wanted.servers),
            change("from the MySQL servers", present.ofReplicas, wanted.ofReplicas),
            losesNames ? "WEAKEN connections from \(checking.joined(separator: ", ")): they may stop verifying the nodes' host names" : nil,
            wanted.isRequired == present.isRequired && wanted.isOptional == present.isOptional ? nil : readers,
        ]
        add(changes.compactMap { $0.map { "tls: \($0)" } }) { [client] () throws(ToolError) in
            try await client.request(API.setTLS, TLSChange(wanted))
        }
    }
}

extension ServersAnswer {
    /// The links on which somebody could pose as the other side, as a sentence; nil if there are none.
    func unverifiedLinks(_ tls: TLSSettings) -> String? {
        let trusting = servers.filter { $0.replicationTLS?.hasPrefix("verify") == false }.map(\.name)
        let links = [
            trusting.isEmpty ? nil : "the nodes' certificates are not verified by \(trusting.joined(separator: ", "))",
            tls.isOptional ? "binlog clients may connect without TLS" : nil,
        ].compactMap(\.self)
        return links.isEmpty ? nil : links.joined(separator: "; ") + ". To change that, set tls in the cluster configuration file"
    }
}
