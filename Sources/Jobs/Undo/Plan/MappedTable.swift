import BinlogInput
import Common

/// A table that a TABLE_MAP event has named, and the planner's results for the last head of a row event.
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
    /// The type and the head of the last row event, up to its rows.
    @exclusivity(unchecked) var lastType = EventType.unknown
    @exclusivity(unchecked) var lastHead: [UInt8] = []
    @exclusivity(unchecked) var lastObstacles: [Obstacle] = []
    /// See ``RowsEvent/mayCascade(isMariaDB:)``.
    @exclusivity(unchecked) var lastMayCascade = false
    /// A bit for each kind of change and each value of ``Referenced`` that ``Plan/references`` has got.
    @exclusivity(unchecked) var recordedReferences: UInt8 = 0
    /// Warnings to report when an event with this head is undone.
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

    /// Whether a row event has the same head as the last one.
    func hasLastHead(_ type: EventType, _ event: RawSpan) -> Bool {
        type == lastType && event.extracting(droppingFirst: EventHeader.byteCount).begins(with: lastHead)
    }

    /// Whether a schema describes the table.
    var isDescribed: Bool { if case .same = match { true } else { false } }
}
