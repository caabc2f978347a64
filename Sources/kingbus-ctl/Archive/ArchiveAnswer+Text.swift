import ClusterAPI
import Common
import Job

/// The archive as text for people.
extension ArchiveAnswer {
    /// Whether nothing proves that new transactions reach the archive, a node is known not to reach it, or it has an alert.
    var needsAttention: Bool {
        ![.off, .comparing, .writing].contains(state) || nodes.contains { $0.reachesStore == false } || alerts?.isEmpty == false
    }

    /// For `status` and `top`.
    var line: String {
        var words = ["\(state)", (url ?? Wording.absent).prefix { $0 != "?" }.description]
        if let lagSeconds, let pendingBytes { words.append("behind by \(ByteAmount.text(pendingBytes)), \(Wording.seconds(lagSeconds))") }
        return words.joined(separator: ", ").onOneLine
    }

    var text: String {
        guard state != .off else { return "off; enable archiving with: kingbus-ctl archive set s3://BUCKET/PREFIX\n" }
        var table = Table(["state", "\(state)" + (reason.map { ": \(Wording.brief($0))" } ?? "")])
        for alert in alerts ?? [] { table.add(["alert", "\(Wording.brief(alert.message)) [\(alert.code)]"]) }
        table.add(["url", url ?? Wording.absent])
        table.add(["timeline", timeline ?? Wording.absent])
        table.add(["size", "\(Wording.count(segments, "segment", "segments")) of \(ByteAmount.text(bytes))"])
        table.add(["oldest", oldestTime ?? Wording.absent])
        table.add(["archived", archivedGTIDSet.map(Wording.briefSet) ?? "unknown"])
        table.add(["purged", purgedGTIDSet.map(Wording.briefSet) ?? "unknown"])
        for hole in holes ?? [] where hole.accepted {
            table.add([
                "accepted gap", "\(hole.gtidSet.map(Wording.briefSet) ?? "unknown transactions"), from entry \(hole.firstIndex)",
            ])
        }
        if let checkRate {
            table.add(["checked", "names and metadata " + (checkAgeSeconds.map { "\(Wording.seconds(Double($0))) ago" } ?? "not yet")])
            let rate = checkRate == 0 ? "disabled" : "\(ByteAmount.text(checkRate)) per second"
            table.add(["all bytes read", "\(readTime ?? "not yet") (\(rate))"])
        }
        let lag = [pendingBytes.map(ByteAmount.text), lagSeconds.map(Wording.seconds)].compactMap(\.self)
        table.add(["behind by", lag.isEmpty ? "unknown" : lag.joined(separator: ", ")])
        table.add(["interval", interval.map(Wording.age) ?? Wording.absent])
        let limits = [retainBytes.map(ByteAmount.text), retainAge.map(Wording.age)].compactMap(\.self)
        table.add(["keeps", limits.isEmpty ? "everything" : "at most " + limits.joined(separator: " and ")])
        if deletionDenied == true { table.add(["deletion", "denied by the store, so purged segments remain there"]) }
        table.add(["when full", whenFull.map { "\($0)" } ?? Wording.absent])
        table.add(["encrypted", keys == 0 ? "no" : "yes, the cluster has \(Wording.count(keys, "key", "keys"))"])
        if let accessKeyID { table.add(["access key", accessKeyID]) }
        for (place, key) in (publicKeys ?? []).enumerated() { table.add(["public key", key + (place == 0 ? " (encrypts)" : "")]) }
        if url?.hasPrefix("file:") != true {
            table.add(["credentials", hasCredentials ? "stored in the cluster" : "from each node's environment"])
        }
        for node in nodes {
            let access = node.reachesStore.map { $0 ? "can reach the store" : "cannot reach the store" } ?? "unknown"
            table.add(["node \(node.name)", access + (node.reason.map { ": \(Wording.brief($0))" } ?? "")])
        }
        return table.text
    }
}
