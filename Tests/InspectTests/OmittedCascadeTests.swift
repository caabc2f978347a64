import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import binlog_inspect

/// `--format sql --table d.child` without a schema, across a change to `other.parent`.
@Suite struct OmittedCascadeTests {
    private enum Change { case delete, key, value }

    /// Whether the script ends before the change.
    ///
    /// - Parameters:
    ///   - origin: the server that has executed the statement. The binlog is that of server 1.
    ///   - mapsChild: whether the statement has a TABLE_MAP of the selected table.
    private func stops(
        _ change: Change, isFlagged: Bool = false, origin: UInt32 = 1, version: String = "8.4.2", mapsChild: Bool = false,
        options: [String] = []
    ) throws -> Bool {
        let envelope = EventEnvelope(timestamp: 1, serverID: origin, checksum: .none)
        func table(_ id: UInt64, _ database: String, _ name: String) -> [UInt8] {
            // SIGNEDNESS, the COLUMN_NAMEs k and v, and SIMPLE_PRIMARY_KEY.
            let optional: [UInt8] = [1, 1, 0, 4, 4, 1, 0x6b, 1, 0x76, 8, 1, 0]
            return envelope.table(id, database, name, types: [ColumnType.tiny.rawValue, ColumnType.tiny.rawValue], optional: optional)
        }
        func rows(_ type: EventType, _ id: UInt8, _ images: [UInt8]) -> [UInt8] {
            envelope.event(type, [id, 0, 0, 0, 0, 0, 1, 0, 2, 0, 2, 3] + images) + envelope.commit
        }
        var parent = table(1, "other", "parent")
        if isFlagged { parent[EventHeader.byteCount + 6] |= 2 }
        var bytes = BinlogMagic.plain + EventEnvelope(serverID: 1, checksum: .none).format(version, checksum: ChecksumAlgorithm.none)
        bytes += envelope.query("BEGIN") + table(2, "d", "child") + rows(.writeRows, 2, [0, 1, 1])
        bytes += envelope.query("BEGIN") + parent + (mapsChild ? table(2, "d", "child") : [])
        switch change {
        case .delete: bytes += rows(.deleteRows, 1, [0, 1, 1])
        case .key: bytes += rows(.updateRows, 1, [3, 0, 1, 1, 0, 2, 1])
        case .value: bytes += rows(.updateRows, 1, [3, 0, 1, 1, 0, 1, 2])
        }
        let folder = try TemporaryFolder()
        let filter = try FilterOptions.parse(["--table", "d.child"] + options).rows()
        let shown = try Inspected([folder.write(bytes)], InspectOptions(print: PrintOptions(format: .sql, rows: filter)))
        #expect(shown.lines.contains { $0.hasPrefix("INSERT INTO `d`.`child`") }, "\(shown.lines)")
        guard let error = shown.error else { return false }
        #expect(error.reason.contains("other.parent may have cascaded to a selected table; add --schema"), "\(error)")
        return true
    }

    @Test("on the primary, a DELETE or a new key ends the script only if the table is referenced", arguments: [true, false])
    func primary(isFlagged: Bool) throws {
        #expect(try stops(.delete, isFlagged: isFlagged) == isFlagged)
        #expect(try stops(.key, isFlagged: isFlagged) == isFlagged)
        #expect(try stops(.delete, isFlagged: isFlagged, options: ["--where", "k=1"]) == isFlagged)
        #expect(try !stops(.value, isFlagged: isFlagged))
        #expect(try !stops(.delete, isFlagged: isFlagged, options: ["--type", "insert,update,delete"]))
    }

    @Test("with a condition, the change of a selected parent ends the script, too", arguments: [true, false])
    func condition(isFlagged: Bool) throws {
        let options = ["--table", "other.parent", "--where", "k=1"]
        let found = try [Change.delete, .key, .value].map { try stops($0, isFlagged: isFlagged, options: options) }
        #expect(found == [isFlagged, isFlagged, false])
        #expect(try !stops(.delete, isFlagged: isFlagged, options: ["--table", "other.parent"]))
    }

    @Test("a replica's binlog does not rule out a foreign key")
    func replica() throws {
        #expect(try [Change.delete, .key, .value].map { try stops($0, origin: 2) } == [true, true, false])
    }

    @Test("on MariaDB, a change ends the script only if its statement maps a selected table", arguments: [true, false])
    func mariaDB(mapsChild: Bool) throws {
        let found = try [Change.delete, .key, .value].map { try stops($0, version: "10.11.19-MariaDB", mapsChild: mapsChild) }
        #expect(found == [mapsChild, mapsChild, false])
    }
}
