import Common
import MySQLWire

/// A server's replication from one source: a row of `SHOW REPLICA STATUS`, with the column names of any release.
package struct ReplicationChannel: Hashable, Sendable {
    /// Empty for the default channel.
    package var name = ""
    package var source = HostPort(host: "", port: 0)
    /// Empty before the first connection.
    package var sourceUUID = ""
    /// Whether it has read from a source since its last `RESET REPLICA`.
    package var hasPosition: Bool = false
    /// Whether it receives transactions, or tries to.
    package var isReceiving = false
    /// Whether it is connected to the source.
    package var isConnected = false
    package var isApplying = false
    /// How far it has received the current file of the source, in bytes.
    package var receivedPosition: UInt64 = 0
    /// Why it does not receive; empty if nothing is wrong.
    package var receiverError = ""
    /// The number of ``receiverError``; nil if there is none.
    package var receiverErrorCode: ErrorCode?
    /// Why it does not apply; empty if nothing is wrong. It may have values of rows, unlike ``error``.
    package var applierError = ""
    /// The number of ``applierError``; nil if there is none.
    package var applierErrorCode: ErrorCode?
    /// What its relay log should have; nil if that is not known.
    package var retrieved: GTIDSet?
    /// How far the applier is behind the receiver, in seconds; nil if that is not known. It is 0 if the receiver gets nothing or drops what it gets.
    package var lagSeconds: UInt64?
    /// `SOURCE_DELAY`, in seconds.
    package var delaySeconds: UInt64 = 0
    /// Whether it asks its source for transactions by their GTIDs.
    package var usesGTIDs = true
    /// The replication filters that are set, by the names of their options: `replicate_ignore_db`.
    package var filters: [String: String] = [:]
    /// `IGNORE_SERVER_IDS`; empty if there are none.
    package var ignoredServerIDs = ""
    /// The user that it logs in as.
    package var user: String = ""
    package var tls: ChannelTLS = ChannelTLS()
    /// `NETWORK_NAMESPACE`; empty for the default one.
    package var networkNamespace: String = ""

    package init(name: String = "") { self.name = name }

    /// Why it does not apply, or else why it does not receive, without the values of rows; empty if nothing is wrong.
    package var error: String {
        applierError.isEmpty ? receiverError : applierErrorWithoutValues + (applierErrorCode.map { " (error \($0.rawValue))" } ?? "")
    }

    /// Whether TLS with the source fails, as for a missing file or a certificate of another CA: `CR_SSL_CONNECTION_ERROR`.
    package var hasTLSError: Bool { receiverErrorCode?.rawValue == 2026 }

    /// What to do if the server's own host forbids the connection to the source; otherwise nil. MySQL reports the errno, which is EACCES
    /// then, only in the text of `CR_CONN_HOST_ERROR`.
    package var deniedPortRemedy: String? {
        guard receiverErrorCode?.rawValue == 2003, receiverError.contains("(13)") else { return nil }
        return "Errno 13 usually means that SELinux denies mysqld this port. Run on each MySQL host, including the primary's: "
            + "sudo semanage port -a -t mysqld_port_t -p tcp \(source.port)"
    }

    /// Whether the source refuses its password, or its connection without TLS. Trying again does not help then.
    package var isRefused: Bool { receiverErrorCode == .accessDenied || receiverErrorCode == .secureTransportRequired }

    /// Whether the receiver has stopped because the source has sent error 1236: ER_SERVER_SOURCE_FATAL_ERROR_READING_BINLOG.
    package var isRefusedDump: Bool { !isReceiving && receiverErrorCode?.rawValue == 13114 }

    /// Whether the applier has stopped at a statement of `init_replica`: ER_SERVER_REPLICA_INIT_QUERY_FAILED.
    package var hasFailedInitialization: Bool { !isApplying && applierErrorCode?.rawValue == 13145 }

    /// Whether the receiver has stopped because it has lost its source. With `SOURCE_CONNECTION_AUTO_FAILOVER = 0`, it tries no other one.
    package var hasGivenUp: Bool { !isReceiving && receiverErrorCode.map { Self.networkErrors.contains($0.rawValue) } == true }

    /// The errors after which MySQL connects again: `is_network_error` in sql/rpl_replica.cc.
    private static let networkErrors: Set<UInt16> = [1040, 1053, 1159, 1161, 2002, 2003, 2005, 2006, 2013]

    /// Whether the applier has stopped because it cannot read the relay log. MySQL does not sync that log, so a power cut can tear it.
    package var hasTornRelayLog: Bool { !isApplying && applierErrorCode.map { Self.relayLogErrors.contains($0.rawValue) } == true }

    /// ER_SERVER_REPLICA_FATAL_ERROR for a file without a header, …_RELAY_LOG_READ_FAILURE, and …_AM_INIT_REPOSITORY.
    private static let relayLogErrors: Set<UInt16> = [13117, 13121, 13124]

    /// The columns with replication filters. In lower case, they are the names of the options.
    static let filterColumns = [
        "Replicate_Do_DB", "Replicate_Ignore_DB", "Replicate_Do_Table", "Replicate_Ignore_Table", "Replicate_Wild_Do_Table",
        "Replicate_Wild_Ignore_Table", "Replicate_Rewrite_DB",
    ]

    /// All channels in the answer to ``ReplicationWords/showStatus``. MySQL leaves out the channels of Group Replication.
    package static func all(in rows: ResultSet) -> [ReplicationChannel] { rows.rows.indices.map { ReplicationChannel(rows, row: $0) } }

    private init(_ rows: ResultSet, row: Int) {
        func text(_ columns: String...) -> String { columns.lazy.compactMap { rows.text(row: row, column: $0) }.first ?? "" }
        name = text("Channel_Name")
        source = HostPort(host: text("Source_Host", "Master_Host"), port: UInt16(text("Source_Port", "Master_Port")) ?? 0)
        sourceUUID = text("Source_UUID", "Master_UUID")
        // With GTID_ONLY, the file is INVALID from a restart until the next connection, even after RESET REPLICA.
        hasPosition = !["", "INVALID"].contains(text("Source_Log_File", "Master_Log_File"))
        networkNamespace = text("Network_Namespace")
        let receiver = text("Replica_IO_Running", "Slave_IO_Running")
        isReceiving = !receiver.isEmpty && receiver != "No"
        isConnected = receiver == "Yes"
        isApplying = text("Replica_SQL_Running", "Slave_SQL_Running") == "Yes"
        receivedPosition = UInt64(text("Read_Source_Log_Pos", "Read_Master_Log_Pos")) ?? 0
        receiverError = text("Last_IO_Error")
        receiverErrorCode = UInt16(text("Last_IO_Errno")).flatMap { $0 == 0 ? nil : ErrorCode(rawValue: $0) }
        applierError = text("Last_SQL_Error")
        applierErrorCode = UInt16(text("Last_SQL_Errno")).flatMap { $0 == 0 ? nil : ErrorCode(rawValue: $0) }
        retrieved = try? GTIDSet(parsing: text("Retrieved_Gtid_Set"))
        lagSeconds = UInt64(text("Seconds_Behind_Source", "Seconds_Behind_Master"))
        delaySeconds = UInt64(text("SQL_Delay")) ?? 0
        usesGTIDs = text("Auto_Position") != "0"
        for column in Self.filterColumns where !text(column).isEmpty { filters[column.lowercased()] = text(column) }
        ignoredServerIDs = text("Replicate_Ignore_Server_Ids")
        user = text("Source_User", "Master_User")
        tls.isOn = text("Source_SSL_Allowed", "Master_SSL_Allowed") == "Yes"
        tls.checksName = text("Source_SSL_Verify_Server_Cert", "Master_SSL_Verify_Server_Cert") == "Yes"
        for (option, column) in ChannelTLS.columns {
            if case let value = text("Source_\(column)", "Master_\(column)"), !value.isEmpty { tls.texts[option] = value }
        }
    }
}
