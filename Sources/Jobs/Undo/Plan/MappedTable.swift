import BinlogInput
import Common

/// A table that a TABLE_MAP event has named, and the planner's results for the heads of its row events.
final class MappedTable {
    let map: TableMapEvent
    let name: String
    /// The TABLE_MAP event without its header.
    let body: [UInt8]
    /// What the schema has for it; nil without a schema.
    let match: SchemaStore.Match?
    /// The foreign keys that refer to it.
    let foreignKeys: [(child: String, key: ForeignKey)]
    /// Tables in which foreign keys may change rows if rows of this table change.
    let cascadeTargets: Set<String>
    /// Whether the binlog names all columns.
    let knowsNames: Bool
    /// See ``TableMapEvent/hasGeneratedKey``. It is needed for every event, and reading it from ``map`` would copy that.
    let hasGeneratedKey: Bool
    /// Likewise, ``TableMapEvent/hasReferencedFlag``.
    let hasReferencedFlag: Bool
    /// Whether it is the table in which `--whole-rows` keeps its runs.
    let isOfRuns: Bool
    /// The rows that the filters select.
    let rows: WantedRows
    let isWanted: Bool
    /// The number of undone tables when a kept change of this table was last compared with them.
    @exclusivity(unchecked) var comparedCount = 0
    /// Whether something is undone in it.
    @exclusivity(unchecked) var isUndone = false
    /// Whether rows are put back into it.
    @exclusivity(unchecked) var isRefilled = false
    /// Whether some of its rows are deleted or get their old values.
    @exclusivity(unchecked) var isOverwritten: Bool = false
    /// The same table with other flags, if the log has both by turns: see ``TwinDecoder``. Only the form that is mapped has its twin.
    @exclusivity(unchecked) var twin: MappedTable?
    /// The heads of its last row events. Applications mix INSERTs, UPDATEs and DELETEs.
    @exclusivity(unchecked) private var heads: [JudgedHead] = []
    private static let maxHeads = 8
    /// A bit for each kind of change and each value of ``Referenced`` that ``Plan/references`` has got.
    @exclusivity(unchecked) var recordedReferences: UInt8 = 0
    /// Warnings to report when the next event is undone.
    @exclusivity(unchecked) var newWarnings: [String] = []

    init(
        _ map: TableMapEvent, body: [UInt8], match: SchemaStore.Match?, foreignKeys: [(child: String, key: ForeignKey)],
        cascadeTargets: Set<String>, rows: WantedRows, isOfRuns: Bool
    ) {
        self.map = map
        name = "`\(map.database)`.`\(map.table)`"
        self.body = body
        self.match = match
        self.foreignKeys = foreignKeys
        self.cascadeTargets = cascadeTargets
        knowsNames = UndoTable.knowsNames(of: map)
        hasGeneratedKey = map.hasGeneratedKey
        hasReferencedFlag = map.hasReferencedFlag
        self.isOfRuns = isOfRuns
        self.rows = rows
        isWanted = if case .nothing = rows { false } else { true }
    }

    /// Whether a TABLE_MAP event without its header and checksum has the same bytes as that of this table.
    func has(body other: RawSpan) -> Bool { other.byteCount == body.count && other.begins(with: body) }

    /// The head with which a row event begins; nil if it is not known by these bytes.
    @inline(__always)
    func head(of event: RawSpan, _ type: EventType) -> JudgedHead? {
        let body = event.extracting(droppingFirst: EventHeader.byteCount)
        for head in heads where head.type == type && body.begins(with: head.bytes) { return head }
        return nil
    }

    /// The head that differs from that of an event only in what does not matter, such as the partition.
    func head(like event: RowsEvent) -> JudgedHead? {
        heads.first { $0.event.action == event.action && $0.event.flags == event.flags && $0.event.hasSameColumns(as: event) }
    }

    func add(_ head: JudgedHead) {
        if heads.count == Self.maxHeads { heads.removeFirst() }
        heads.append(head)
    }

    /// Whether a schema describes the table.
    var isDescribed: Bool { if case .same = match { true } else { false } }
}

/// The planner's results for the row events of a table that have the same head.
final class JudgedHead {
    let event: RowsEvent
    let obstacles: [Obstacle]
    /// See ``RowsEvent/mayCascade(isMariaDB:)``.
    let mayCascade: Bool
    /// The type of the last such event, and its body up to the rows.
    @exclusivity(unchecked) var type = EventType.unknown
    @exclusivity(unchecked) var bytes: [UInt8] = []

    init(_ event: RowsEvent, obstacles: [Obstacle], mayCascade: Bool) {
        self.event = event
        self.obstacles = obstacles
        self.mayCascade = mayCascade
    }
}
