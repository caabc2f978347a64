import Logging

extension Logger {
    /// Writes a line of the audit trail: a change of the cluster that is committed. Only the leader writes it.
    ///
    ///     notice change: settings by=10.0.0.5 from=retain_age=none request="PUT /v1/retention" to=retain_age=604800 token=full user=ann@pc7
    ///
    /// - Parameters:
    ///   - what: what has changed, in one or two words.
    ///   - before: how it was. Neither this nor `after` may contain a secret.
    ///   - origin: nil if the cluster has made the change by itself.
    package func change(_ what: String, from before: String? = nil, to after: String, by origin: ChangeOrigin? = ChangeOrigin.current) {
        var metadata: Metadata = ["to": "\(after)", "by": "\(origin.map { $0.address ?? "unknown" } ?? "cluster")"]
        metadata["from"] = before.map { "\($0)" }
        metadata["request"] = origin.map { "\($0.request)" }
        metadata["token"] = (origin?.token).map { "\($0)" }
        metadata["user"] = (origin?.user).map { "\($0)" }
        metadata["through"] = (origin?.node).map { "\($0)" }
        notice("change: \(what)", metadata: metadata)
    }

    /// Writes a line of the audit trail, unless the fields are equal.
    package func change(_ what: String, _ fields: ChangedFields, by origin: ChangeOrigin?) {
        guard !fields.isEmpty else { return }
        change(what, from: fields.before.joined(separator: ", "), to: fields.after.joined(separator: ", "), by: origin)
    }
}
