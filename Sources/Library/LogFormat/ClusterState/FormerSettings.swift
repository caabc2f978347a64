import Common

/// How a MySQL server was set up before Kingbus first changed it, so that `kingbus-ctl leave` can set it up like that again.
///
/// It is in the log before the first change. If it were written with the registration, a command that is killed and repeated would take
/// Kingbus's own changes for the former settings.
package struct FormerSettings: Hashable, Sendable {
    /// A global variable.
    package struct Variable: Hashable, Sendable {
        package var value: String
        /// What `SET PERSIST` had saved; nil for nothing.
        package var persisted: String?
        /// Whether the value came from my.cnf or the command line.
        package var isOption: Bool

        package init(value: String, persisted: String? = nil, isOption: Bool = false) {
            (self.value, self.persisted, self.isOption) = (value, persisted, isOption)
        }
    }

    /// The default channel.
    package struct Channel: Hashable, Sendable {
        /// `host:port`.
        package var source: String
        package var sourceUUID: String
        package var user: String
        /// The numeric options of `CHANGE REPLICATION SOURCE` that Kingbus changes, as `SOURCE_RETRY_COUNT=86400`.
        package var options: [String]

        package init(source: String, sourceUUID: String, user: String, options: [String]) {
            (self.source, self.sourceUUID, self.user, self.options) = (source, sourceUUID, user, options)
        }
    }

    package var serverUUID: String
    package var wasPrimary: Bool
    /// By their names in the newest MySQL. Those of a plugin that it did not have are missing.
    package var variables: [String: Variable] = [:]
    /// The plugins that it did not have, and that Kingbus may have installed.
    package var absentPlugins: [String] = []
    package var channel: Channel?

    /// The most servers whose settings are kept. They are in every settings entry and every segment entry.
    package static let maxCount: Int = FailoverSettings.maxServers + 8

    package init(serverUUID: String, wasPrimary: Bool) { (self.serverUUID, self.wasPrimary) = (serverUUID, wasPrimary) }
}

extension ClusterSettings {
    /// Nil if an older release has registered the server.
    package func formerSettings(of serverUUID: String) -> FormerSettings? { formerSettings.first { $0.serverUUID == serverUUID } }

    /// Notes the settings of a server, unless they are noted already.
    package mutating func remember(_ former: FormerSettings) {
        guard formerSettings(of: former.serverUUID) == nil else { return }
        formerSettings.append(former)
        guard formerSettings.count > FormerSettings.maxCount else { return }
        // The first primary is the model for each later one.
        let registered = failover.servers.map(\.serverUUID)
        let oldest = formerSettings.dropLast().firstIndex { !$0.wasPrimary && !registered.contains($0.serverUUID) }
        formerSettings.remove(at: oldest ?? 0)
    }

    /// Adds variables to the noted settings of a server, unless they are among them already.
    package mutating func remember(_ variables: [String: FormerSettings.Variable], of serverUUID: String) {
        guard let index = formerSettings.firstIndex(where: { $0.serverUUID == serverUUID }) else { return }
        formerSettings[index].variables.merge(variables) { first, _ in first }
    }

    /// The former settings of a server that had the role which this one has now. After a failover, they are those of another server.
    package func model(for server: RegisteredServer) -> FormerSettings? {
        let primary = failover.openPrimary
        let known = [server.serverUUID, primary?.serverUUID ?? ""].compactMap(formerSettings(of:)) + formerSettings.reversed()
        return known.first { $0.wasPrimary == (primary?.name == server.name) }
    }
}

// MARK: - Bytes

extension FormerSettings {
    private enum Tag {
        static let serverUUID: UInt16 = 1, primary: UInt16 = 2, variable: UInt16 = 3, plugin: UInt16 = 4, channel: UInt16 = 5
    }
    private enum VariableTag { static let name: UInt16 = 1, value: UInt16 = 2, persisted: UInt16 = 3, option: UInt16 = 4 }
    private enum ChannelTag { static let source: UInt16 = 1, sourceUUID: UInt16 = 2, user: UInt16 = 3, option: UInt16 = 4 }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.serverUUID, serverUUID)
        writer.field(Tag.primary, wasPrimary)
        for (name, variable) in variables.sorted(by: { $0.key < $1.key }) {
            var inner = TaggedFieldWriter()
            inner.field(VariableTag.name, name)
            inner.field(VariableTag.value, variable.value)
            if let persisted = variable.persisted { inner.field(VariableTag.persisted, persisted) }
            if variable.isOption { inner.field(VariableTag.option, true) }
            writer.field(Tag.variable, inner.bytes)
        }
        for plugin in absentPlugins { writer.field(Tag.plugin, plugin) }
        if let channel {
            var inner = TaggedFieldWriter()
            inner.field(ChannelTag.source, channel.source)
            inner.field(ChannelTag.sourceUUID, channel.sourceUUID)
            inner.field(ChannelTag.user, channel.user)
            for option in channel.options { inner.field(ChannelTag.option, option) }
            writer.field(Tag.channel, inner.bytes)
        }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(serverUUID: "", wasPrimary: false)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.serverUUID: serverUUID = value.string
            case Tag.primary: wasPrimary = try fields.integer(value) != 0
            case Tag.variable:
                let (name, variable) = try Self.decodeVariable(value)
                variables[name] = variable
            case Tag.plugin: absentPlugins.append(value.string)
            case Tag.channel: channel = try Self.decodeChannel(value)
            default: throw fields.unknownField()
            }
        }
    }

    private static func decodeVariable(_ bytes: RawSpan) throws(CodecError) -> (String, Variable) {
        var (name, variable) = ("", Variable(value: ""))
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case VariableTag.name: name = value.string
            case VariableTag.value: variable.value = value.string
            case VariableTag.persisted: variable.persisted = value.string
            case VariableTag.option: variable.isOption = try fields.integer(value) != 0
            default: throw fields.unknownField()
            }
        }
        return (name, variable)
    }

    private static func decodeChannel(_ bytes: RawSpan) throws(CodecError) -> Channel {
        var channel = Channel(source: "", sourceUUID: "", user: "", options: [])
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case ChannelTag.source: channel.source = value.string
            case ChannelTag.sourceUUID: channel.sourceUUID = value.string
            case ChannelTag.user: channel.user = value.string
            case ChannelTag.option: channel.options.append(value.string)
            default: throw fields.unknownField()
            }
        }
        return channel
    }
}
