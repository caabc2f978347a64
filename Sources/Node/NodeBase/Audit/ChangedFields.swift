import Common
import LogFormat

/// The fields in which two versions of something differ, as text without secrets.
///
///     let fields = ChangedFields(old.auditedFields, new.auditedFields)
///     fields.before    // ["retain_age=none", "user cdc=none"]
///     fields.after     // ["retain_age=604800", "user cdc=(set)"]
package struct ChangedFields: Hashable, Sendable {
    package enum Value: Hashable, Sendable {
        case text(String)
        /// The value must not be shown, only the fact that it has changed.
        case secret([UInt8])
    }

    private(set) var before: [String] = []
    private(set) var after: [String] = []

    var isEmpty: Bool { after.isEmpty }

    package init(_ old: [String: Value], _ new: [String: Value]) {
        for name in Set(old.keys).union(new.keys).sorted() where old[name] != new[name] {
            before.append("\(name)=\(Self.text(old[name], secret: "(secret)"))")
            after.append("\(name)=\(Self.text(new[name], secret: old[name] == nil ? "(set)" : "(changed)"))")
        }
    }

    private static func text(_ value: Value?, secret: String) -> String {
        switch value {
        case .text(let text): text
        case .secret: secret
        case nil: "none"
        }
    }
}

extension ClusterSettings {
    /// GTID sets may be longer than a line of a log should be.
    private static let maxSetBytes = 500

    /// The settings that a person can change. Values that the cluster stores by itself are left out, such as the positions of consumers.
    package var auditedFields: [String: ChangedFields.Value] {
        var fields: [String: ChangedFields.Value] = [
            "segment_size": .text("\(segmentSize)"), "upstream_started": .text("\(upstream.isStarted)"),
        ]
        if let sizeLimit { fields["retain_bytes"] = .text("\(sizeLimit)") }
        if let retainAge { fields["retain_age"] = .text("\(retainAge)") }
        if encryption.mode != .auto { fields["encryption"] = .text("\(encryption.mode)") }
        if !name.isEmpty { fields["name"] = .text(name) }
        if upstream.acknowledging != .undecided { fields["upstream_acknowledge"] = .text("\(upstream.acknowledging)") }
        if !upstream.urls.isEmpty { fields["upstream"] = .text(upstream.urls.joined(separator: " ")) }
        if !upstream.sealedPassword.isEmpty { fields["upstream_password"] = .secret(upstream.sealedPassword) }
        if !upstream.blocks.isEmpty { fields["upstream_blocked"] = .text(upstream.blocks.map(\.serverUUID).joined(separator: " ")) }
        if !upstream.acceptedLoss.isEmpty {
            fields["upstream_accepted_loss"] = .text(upstream.acceptedLoss.text(upTo: Self.maxSetBytes))
        }
        for user in users {
            fields["user \(user.name)"] = .secret(user.sealedVerifier)
            if let old = user.oldPassword { fields["user \(user.name) old_password_until"] = .text(UnixTime.text(old.end)) }
            if user.generation > 0 { fields["user \(user.name) disconnections"] = .text("\(user.generation)") }
            if user.getsDefinitions { fields["user \(user.name) definitions"] = .text("true") }
        }
        if !sealedServerLogin.isEmpty { fields["user \(Self.serverUser)"] = .secret(sealedServerLogin) }
        if let link = tls.servers { fields["tls_servers"] = .text(link.options) }
        if let link = tls.replicas { fields["tls_replicas"] = .text(link.options) }
        if tls.isRequired { fields["tls_required"] = .text("true") }
        if tls.isOptional { fields["tls_optional"] = .text("true") }
        for consumer in consumers {
            fields["consumer \(consumer.name)"] = .text(
                "hold_bytes \(consumer.holdBytes)\(consumer.expandCompressed ? " expand_compressed" : "")")
        }
        if let primary = failover.primary {
            fields["primary"] = .text("\(primary.server) \(primary.step)")
            fields["failover_automatic"] = .text("\(failover.isAutomatic)")
            if failover.policy != .initial { fields["failover_settings"] = .text(failover.policy.summary) }
        }
        if case let policy = failover.rows.policy, policy != RowRecord.Policy() {
            fields["compare_rows"] = .text(policy.isOn ? "\(policy.percent)%" : "off")
            for pattern in policy.skip { fields["compare_rows skip \(pattern)"] = .text("true") }
        }
        if !failover.regions.isEmpty { fields["regions"] = .text(failover.regions.summary) }
        if let move = failover.regions.move { fields["move_to"] = .text(move.server) }
        if failover.rows.isPassRequested { fields["compare_rows_requested"] = .text("true") }
        for maintenance in failover.maintenance {
            fields["maintenance of \(maintenance.subject)"] = .text("until \(UnixTime.text(maintenance.until)): \(maintenance.reason)")
        }
        for server in failover.servers {
            fields["server \(server.name)"] = .text(server.summary)
            fields["server \(server.name) password"] = .secret(server.sealedPassword)
            if server.isLeaving { fields["server \(server.name) leaving"] = .text("true") }
        }
        for selection in drill.selections {
            let of = selection.name.isEmpty ? "" : "[\(selection.name)]"
            if let passed = selection.passed { fields["drill_passed\(of)"] = .text("\(UnixTime.text(passed.time)) \(passed.backup)") }
            if let failed = selection.failed { fields["drill_failed\(of)"] = .text("\(UnixTime.text(failed.time)) \(failed.backup)") }
            if let seconds = selection.everySeconds { fields["drill_every\(of)"] = .text("\(seconds)") }
            if let seconds = selection.windowSeconds { fields["drill_window\(of)"] = .text("\(seconds)") }
            if let seconds = selection.maxAgeSeconds { fields["drill_max_age\(of)"] = .text("\(seconds)") }
        }
        for hold in recoveryHolds { fields["hold[\(hold.name)]"] = .text("from entry \(hold.neededIndex)") }
        if let archive {
            fields["archive"] = .text(archive.url)
            fields["archive_timeline"] = .text(archive.timeline.id)
            fields["archive_interval_ms"] = .text("\(archive.intervalMilliseconds)")
            fields["archive_when_full"] = .text("\(archive.whenFull)")
            if archive.checkRate != ArchiveSettings.defaultCheckRate { fields["archive_check_rate"] = .text("\(archive.checkRate)") }
            if let age = archive.retainAge { fields["archive_retain_age"] = .text("\(age)") }
            if let bytes = archive.retainBytes { fields["archive_retain_bytes"] = .text("\(bytes)") }
            if !archive.sealedCredentials.isEmpty { fields["archive_credentials"] = .secret(archive.sealedCredentials) }
            if archive.isPlainOnPurpose { fields["archive_no_encryption"] = .text("true") }
            if !archive.sealedKeys.isEmpty { fields["archive_keys"] = .secret(archive.sealedKeys.flatMap { $0 }) }
        }
        return fields
    }
}

extension Membership {
    package var auditedFields: [String: ChangedFields.Value] {
        Dictionary(members.map { ($0.name, .text("\($0.role) \($0.peerAddress)")) }) { _, last in last }
    }
}
