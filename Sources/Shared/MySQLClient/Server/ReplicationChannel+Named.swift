import Common

/// Named channels, which an operator adds beside the default channel to import from an outside server.
///
/// Without `FOR CHANNEL`, MySQL stops, starts and resets all channels, and refuses `CHANGE REPLICATION SOURCE` if a named channel exists.
///
/// A server also starts all its channels together, and a replica must start its default channel. So a former primary's named channel is
/// *disabled* with a `NETWORK_NAMESPACE` that does not exist. Its receiver then fails before it connects, and tries no other source. Unlike
/// a removal, this keeps the channel's password, position and filters.
extension ReplicationChannel {
    /// The beginning of a disabled channel's namespace. The channel's own namespace follows, if it has one.
    private static let disabledPrefix = "kingbus_disabled"

    package var isRunning: Bool { isReceiving || isApplying }
    package var isDisabled: Bool { networkNamespace.hasPrefix(Self.disabledPrefix) }
    /// Whether it is a named channel that can bring transactions now. The applier of a disabled channel runs, but has no relay log.
    package var isImporting: Bool { !name.isEmpty && isRunning && !isDisabled }

    /// A statement for this channel alone.
    package func statement(_ text: String) -> String { "\(text) FOR CHANNEL \(SQLText.quoted(name))" }

    /// The statement that disables the stopped channel. It also deletes the relay log.
    package var disabling: String { settingNamespace(to: Self.disabledPrefix + networkNamespace) }

    /// The statements after which the channel imports again.
    package var resumption: [String] {
        guard isDisabled else { return [statement("START REPLICA")] }
        let own = String(networkNamespace.dropFirst(Self.disabledPrefix.count))
        return [statement("STOP REPLICA"), settingNamespace(to: own), statement("START REPLICA")]
    }

    /// The statements that delete the channel.
    package var removal: [String] { [statement("STOP REPLICA"), statement("RESET REPLICA ALL")] }

    private func settingNamespace(to value: String) -> String {
        statement("CHANGE REPLICATION SOURCE TO NETWORK_NAMESPACE = \(SQLText.quoted(value))")
    }
}

extension ObservedServer {
    package var namedChannels: [ReplicationChannel] { channels.filter { !$0.name.isEmpty } }

    /// A statement for the default channel alone. It names that channel only if there are others, because operators read it, too.
    package func onDefaultChannel(_ text: String) -> String { namedChannels.isEmpty ? text : ReplicationChannel().statement(text) }
}
