import MySQLWire

/// Why an applier has stopped, in the words of the worker that has failed.
extension ReplicationChannel {
    /// The errors of a statement whose messages quote only the names of objects, accounts and plugins: 1007 and 1008 for a database that
    /// exists or does not, 1049 to 1051 for an unknown or existing database or table, 1060, 1061 and 1091 for a column or an index,
    /// 1146 for a missing table, 1273 for a collation, 1286 for an engine, 1396 for an account, and 1524 for a plugin.
    private static let errorsWithoutValues: Set<UInt16> = [1007, 1008, 1049, 1050, 1051, 1060, 1061, 1091, 1146, 1273, 1286, 1396, 1524]

    /// Whether the applier has stopped at a statement that needs an inactive plugin: `ER_PLUGIN_IS_NOT_LOADED`.
    package var lacksPlugin: Bool { applierErrorCode?.rawValue == 1524 }

    /// ``applierError`` without the statement, and without the values of rows. MySQL puts the error of a statement in quotes, so
    /// `withoutValues` alone would remove all of it.
    var applierErrorWithoutValues: String {
        let wrapper = #/^(.*?)Error '(.*?)' on query\. Default database: /#.dotMatchesNewlines()
        guard let match = applierError.firstMatch(of: wrapper) else { return applierError.withoutValues }
        let (place, cause) = (String(match.1).withoutValues, String(match.2))
        // The wrapper is a part of a value.
        guard !place.hasSuffix("…") else { return place }
        return place + (Self.errorsWithoutValues.contains(applierErrorCode?.rawValue ?? 0) ? cause : cause.withoutValues)
    }
}

extension MySQLConnection {
    /// The channel with the error of its failed worker. With several workers, `SHOW REPLICA STATUS` only reports that the coordinator has
    /// stopped. The server is queried only if the applier has failed. If it refuses, or needs too long, the channel is unchanged.
    package func withWorkerError(_ channel: ReplicationChannel) -> ReplicationChannel {
        guard !channel.isApplying, channel.applierErrorCode != nil, !channel.hasTornRelayLog,
            let failure = workerFailure(on: channel.name, isTimed: true), let number = UInt16(exactly: failure.number), number != 0
        else { return channel }
        var channel = channel
        (channel.applierError, channel.applierErrorCode) = (failure.message, ErrorCode(rawValue: number))
        return channel
    }
}
