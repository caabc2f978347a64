/// What kind of event follows an event header.
///
/// Any value is possible: a type that only newer servers know keeps its number.
/// Source: `Log_event_type` in MySQL's `binlog_event.h`. Only older servers write the types that are no longer listed there.
/// Types from 160 on are MariaDB's (`log_event.h`).
///
/// A new type needs a decoder, and a decision in ``TransactionBoundary``, in `EventText` and `Printer` of `binlog-inspect`, and in
/// `Planner` of `flashback`, which accepts a known type without a case. The tests list it in `EveryDecoder` and `EventScript`.
public struct EventType: RawRepresentable, Hashable, Sendable {
    public var rawValue: UInt8

    @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }

    @inlinable public static var unknown: EventType { EventType(rawValue: 0) }
    @inlinable public static var startV3: EventType { EventType(rawValue: 1) }
    @inlinable public static var query: EventType { EventType(rawValue: 2) }
    @inlinable public static var stop: EventType { EventType(rawValue: 3) }
    @inlinable public static var rotate: EventType { EventType(rawValue: 4) }
    @inlinable public static var intvar: EventType { EventType(rawValue: 5) }
    @inlinable public static var load: EventType { EventType(rawValue: 6) }
    @inlinable public static var slave: EventType { EventType(rawValue: 7) }
    @inlinable public static var createFile: EventType { EventType(rawValue: 8) }
    @inlinable public static var appendBlock: EventType { EventType(rawValue: 9) }
    @inlinable public static var execLoad: EventType { EventType(rawValue: 10) }
    @inlinable public static var deleteFile: EventType { EventType(rawValue: 11) }
    @inlinable public static var newLoad: EventType { EventType(rawValue: 12) }
    @inlinable public static var rand: EventType { EventType(rawValue: 13) }
    @inlinable public static var userVar: EventType { EventType(rawValue: 14) }
    @inlinable public static var formatDescription: EventType { EventType(rawValue: 15) }
    @inlinable public static var xid: EventType { EventType(rawValue: 16) }
    @inlinable public static var beginLoadQuery: EventType { EventType(rawValue: 17) }
    @inlinable public static var executeLoadQuery: EventType { EventType(rawValue: 18) }
    @inlinable public static var tableMap: EventType { EventType(rawValue: 19) }
    @inlinable public static var writeRowsV0: EventType { EventType(rawValue: 20) }
    @inlinable public static var updateRowsV0: EventType { EventType(rawValue: 21) }
    @inlinable public static var deleteRowsV0: EventType { EventType(rawValue: 22) }
    @inlinable public static var writeRowsV1: EventType { EventType(rawValue: 23) }
    @inlinable public static var updateRowsV1: EventType { EventType(rawValue: 24) }
    @inlinable public static var deleteRowsV1: EventType { EventType(rawValue: 25) }
    @inlinable public static var incident: EventType { EventType(rawValue: 26) }
    @inlinable public static var heartbeat: EventType { EventType(rawValue: 27) }
    @inlinable public static var ignorable: EventType { EventType(rawValue: 28) }
    @inlinable public static var rowsQuery: EventType { EventType(rawValue: 29) }
    @inlinable public static var writeRows: EventType { EventType(rawValue: 30) }
    @inlinable public static var updateRows: EventType { EventType(rawValue: 31) }
    @inlinable public static var deleteRows: EventType { EventType(rawValue: 32) }
    @inlinable public static var gtid: EventType { EventType(rawValue: 33) }
    @inlinable public static var anonymousGTID: EventType { EventType(rawValue: 34) }
    @inlinable public static var previousGTIDs: EventType { EventType(rawValue: 35) }
    @inlinable public static var transactionContext: EventType { EventType(rawValue: 36) }
    @inlinable public static var viewChange: EventType { EventType(rawValue: 37) }
    @inlinable public static var xaPrepare: EventType { EventType(rawValue: 38) }
    @inlinable public static var partialUpdateRows: EventType { EventType(rawValue: 39) }
    @inlinable public static var transactionPayload: EventType { EventType(rawValue: 40) }
    @inlinable public static var heartbeatV2: EventType { EventType(rawValue: 41) }
    @inlinable public static var gtidTagged: EventType { EventType(rawValue: 42) }
    @inlinable public static var largeTransactionHeader: EventType { EventType(rawValue: 43) }

    // MariaDB's own.
    @inlinable public static var annotateRows: EventType { EventType(rawValue: 160) }
    @inlinable public static var binlogCheckpoint: EventType { EventType(rawValue: 161) }
    @inlinable public static var mariaDBGTID: EventType { EventType(rawValue: 162) }
    @inlinable public static var gtidList: EventType { EventType(rawValue: 163) }
    @inlinable public static var startEncryption: EventType { EventType(rawValue: 164) }
    @inlinable public static var queryCompressed: EventType { EventType(rawValue: 165) }
    @inlinable public static var writeRowsCompressedV1: EventType { EventType(rawValue: 166) }
    @inlinable public static var updateRowsCompressedV1: EventType { EventType(rawValue: 167) }
    @inlinable public static var deleteRowsCompressedV1: EventType { EventType(rawValue: 168) }
    @inlinable public static var writeRowsCompressed: EventType { EventType(rawValue: 169) }
    @inlinable public static var updateRowsCompressed: EventType { EventType(rawValue: 170) }
    @inlinable public static var deleteRowsCompressed: EventType { EventType(rawValue: 171) }
    @inlinable public static var partialRowData: EventType { EventType(rawValue: 172) }

    /// Whether an event of this type begins a group of events on MySQL: ``gtid``, ``anonymousGTID`` or ``gtidTagged``.
    @inlinable public var opensGroup: Bool { self == .gtid || self == .anonymousGTID || self == .gtidTagged }
}

extension EventType: CustomStringConvertible {
    /// Whether Kingbus knows a server version that writes this type.
    public var isKnown: Bool {
        let own = Int(rawValue) - Int(Self.annotateRows.rawValue)
        return self != .unknown && (Self.names.indices.contains(Int(rawValue)) || Self.mariaDBNames.indices.contains(own))
    }

    /// The servers' short name, as SHOW BINLOG EVENTS prints it; `Unknown(n)` for a number without one.
    public var description: String {
        let index = Int(rawValue)
        if Self.names.indices.contains(index) { return Self.names[index] }
        let own = index - Int(Self.annotateRows.rawValue)
        return Self.mariaDBNames.indices.contains(own) ? Self.mariaDBNames[own] : "Unknown(\(rawValue))"
    }

    private static let names = [
        "Unknown", "Start_v3", "Query", "Stop", "Rotate", "Intvar", "Load", "Slave", "Create_file", "Append_block", "Exec_load",
        "Delete_file", "New_load", "RAND", "User_var", "Format_desc", "Xid", "Begin_load_query", "Execute_load_query", "Table_map",
        "Write_rows_v0", "Update_rows_v0", "Delete_rows_v0", "Write_rows_v1", "Update_rows_v1", "Delete_rows_v1", "Incident",
        "Heartbeat", "Ignorable", "Rows_query", "Write_rows", "Update_rows", "Delete_rows", "Gtid", "Anonymous_Gtid",
        "Previous_gtids", "Transaction_context", "View_change", "XA_prepare", "Update_rows_partial", "Transaction_payload",
        "Heartbeat_v2", "Gtid_tagged", "Large_transaction_header",
    ]

    /// From ``annotateRows`` on.
    private static let mariaDBNames = [
        "Annotate_rows", "Binlog_checkpoint", "Gtid", "Gtid_list", "Start_encryption", "Query_compressed", "Write_rows_compressed_v1",
        "Update_rows_compressed_v1", "Delete_rows_compressed_v1", "Write_rows_compressed", "Update_rows_compressed",
        "Delete_rows_compressed", "Partial_rows",
    ]
}
