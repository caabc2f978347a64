/// The columns of a table at one moment, as far as they are known. The changes of an ALTER TABLE can be applied to them and undone.
struct TableLayout: Hashable, Sendable {
    struct Column: Hashable, Sendable {
        var name: String { didSet { key = name.inLowercase } }
        /// The name as servers compare it: without letter case.
        private(set) var key: String
        /// Nil if only the name is known.
        var definition: ColumnSchema?
        /// The index that the column had at the beginning of the history that is followed; nil if it was added later.
        var origin: Int?
        /// Whether two descriptions of the column contradict each other.
        var isDisputed = false
        /// Whether the values are certainly not text, so that a conversion to another charset does not change them.
        var isNeverText = false
        /// The numbers of the statements that last changed its name, its position and its definition; nil if none did.
        var renamed: Int?
        var moved: Int?
        var redefined: Int?
        /// Why its position is not known, after a statement that dropped or moved it was undone; nil if it is known.
        var misplacement: TableLineage.Gap?
        /// Whether a statement has defined it as NOT NULL.
        var isMandatory = false
        /// The statement that added it to an existing table, and the value that it has in rows for which an INSERT gives none.
        var addition: Addition?

        /// Whether it is the hidden column of a functional index or a long unique key. These come last. Servers before MySQL 9 write them to the
        /// binlog, but do not show them anywhere else.
        var isHidden: Bool { name.hasPrefix("!hidden!") || name.hasPrefix(TableMapEvent.hashColumnPrefix) }

        /// Whether it is defined like ``TableSchema/generatedKey``. After SET VISIBLE, MySQL takes it for an ordinary column.
        var isGeneratedKey: Bool { key == TableSchema.generatedKey.name && definition?.type == "bigint" && definition?.isVisible == false }

        var identity: ColumnStages.Identity { ColumnStages.Identity(origin: origin, statement: addition?.statement, key: addition?.key) }

        init(name: String, definition: ColumnSchema?) {
            self.name = name
            key = name.inLowercase
            self.definition = definition
        }

        init(_ schema: ColumnSchema) { self.init(name: schema.name, definition: schema.isUnsettled ? nil : schema) }
    }

    struct Addition: Hashable, Sendable {
        var statement: Int
        /// The name that it was given, in lowercase. With the statement, it identifies the column.
        var key: String
        var fill: ColumnFill
        /// Whether it was added to a copy of the table, which got its rows at another time.
        var isInCopy = false
    }

    /// Why the changes of a statement cannot be applied or undone, as a phrase.
    struct Misfit: Error {
        var reason: String
        var remedy = SchemaGap.Remedy.none
    }

    var columns: [Column]
    /// The charset of new columns that do not name one; nil if it is not known.
    var charset: Charset?
    /// The statement that dropped a column, by the column's ``Column/origin``. Columns without an origin are not included.
    var dropped: [Int: Int] = [:]
    /// The last statement that changed the primary key.
    private(set) var rekeyed: Int?

    /// What statements made of the columns since ``untouched``; nil if that is not recorded.
    var stages: ColumnStages?
    /// Whether some columns have numbers in place of their names.
    private(set) var isNumbered = false

    init(columns: [Column], charset: Charset? = nil) {
        self.columns = columns
        self.charset = charset
    }

    /// Estimated bytes that the columns take in memory, without their names and the texts of labels.
    var byteEstimate: Int {
        columns.reduce(stages?.byteEstimate ?? 0) {
            $0 + MemoryLayout<Column>.stride + ($1.definition?.labels.count ?? 0) * MemoryLayout<String>.stride
        }
    }

    /// The most changes of one statement. Servers do not accept more either.
    static let maxEdits = 2 * TableMapEvent.maxColumns

    /// The same columns without the record of earlier changes.
    var untouched: TableLayout {
        var layout = self
        for index in columns.indices {
            (layout.columns[index].renamed, layout.columns[index].moved, layout.columns[index].redefined) = (nil, nil, nil)
            layout.columns[index].addition = nil
        }
        layout.dropped = [:]
        layout.stages = ColumnStages()
        layout.rekeyed = nil
        return layout
    }

    /// What statements have recorded that later statements neither read nor overwrite.
    typealias Past = (dropped: [Int: Int], stages: ColumnStages?)

    mutating func removePast() -> Past {
        defer { (dropped, stages) = ([:], stages.map { _ in ColumnStages() }) }
        return (dropped, stages)
    }

    /// Puts back what was removed before the statements that were applied since.
    mutating func prepend(_ past: Past) {
        dropped.merge(past.dropped) { $1 }
        var all = past.stages?.followed(by: stages ?? ColumnStages())
        all?.keep(columns)
        stages = all
    }

    private func places() throws(Misfit) -> [String: Int] {
        var places: [String: Int] = [:]
        for (index, column) in columns.enumerated() {
            guard places.updateValue(index, forKey: column.key) == nil else {
                throw Misfit(reason: "the column name `\(column.name)` would be a duplicate")
            }
        }
        return places
    }

    private static func missing(_ name: String) -> Misfit { Misfit(reason: "the statement refers to an unknown column `\(name)`") }

    // MARK: - Forward

    /// Applies the changes of one ALTER TABLE.
    ///
    /// - Parameter statement: Its number.
    /// - Throws: ``Misfit`` if the changes do not fit the columns. This means that the table had other columns.
    mutating func apply(_ edits: [ColumnEdit], by statement: Int) throws(Misfit) {
        // A change names its column as it was before the statement. FIRST and AFTER refer to the columns as they are after it.
        let places = try places()
        let before = columns
        var isDropped = [Bool](repeating: false, count: columns.count)
        var isTaken = isDropped
        for edit in edits {
            switch edit.kind {
            case .convert(let charset): self.charset = charset
            case .changeKey: rekeyed = statement
            case .add(let column, _), .redefine(_, let column, _): if column.isPrimaryKey { rekeyed = statement }
            default: break
            }
        }
        // As the table's default, DEFAULT CHARACTER SET overrides the charset of CONVERT TO, wherever it is in the statement.
        for edit in edits { if case .setCharset(let charset) = edit.kind { self.charset = charset } }
        for edit in edits {
            guard let (name, _) = edit.changed else { continue }
            guard let index = places[name.inLowercase] else {
                if case .setDefault = edit.kind { continue }
                // If the name of a column is not known, its new name does not matter.
                if case .rename = edit.kind, isNumbered { continue }
                if edit.isConditional { continue }
                throw Self.missing(name)
            }
            switch edit.kind {
            case .show(_, let isVisible):
                columns[index].definition?.isVisible = isVisible
                continue
            case .setDefault:
                columns[index].addition?.fill = .changing
                continue
            default: break
            }
            // MariaDB accepts such statements, but does something else than they say.
            if isTaken[index] { throw Misfit(reason: "the statement changes the column `\(name)` twice") }
            isTaken[index] = true
            switch edit.kind {
            case .drop: isDropped[index] = true
            case .redefine(_, let column, _):
                let schema = column.column(inTableOf: charset)
                columns[index].definition = schema.isUnsettled ? nil : schema
                stages?.append(.defined(column, schema), by: statement, to: columns[index])
                columns[index].isNeverText = false
                columns[index].redefined = statement
                columns[index].isMandatory = column.isMandatory
                if columns[index].addition?.fill != column.fill { columns[index].addition?.fill = .changing }
                columns[index].rename(to: schema.name, by: statement)
            case .rename(_, let newName): columns[index].rename(to: newName, by: statement)
            case .add, .show, .setDefault, .changeKey, .convert, .setCharset: break
            }
        }
        for (index, column) in before.enumerated() where isDropped[index] { if let origin = column.origin { dropped[origin] = statement } }
        columns = columns.indices.filter { !isDropped[$0] }.map { columns[$0] }
        for edit in edits { try place(edit, places, by: statement) }
        for edit in edits { if case .convert(let charset) = edit.kind { convert(to: charset, by: statement) } }
        guard columns.count <= TableMapEvent.maxColumns else { throw Misfit(reason: "the table would have \(columns.count) columns") }
        _ = try self.places()
        for index in columns.indices where before.indices.contains(index) ? before[index].origin != columns[index].origin : true {
            columns[index].moved = statement
        }
    }

    /// Inserts a new column, or moves a column to another place.
    private mutating func place(_ edit: ColumnEdit, _ places: [String: Int], by statement: Int) throws(Misfit) {
        var column: Column
        let place: ColumnEdit.Place?
        switch edit.kind {
        case .add(let added, let wanted):
            if edit.isConditional, places[added.schema.name.inLowercase] != nil { return }
            let schema = added.column(inTableOf: charset)
            column = Column(schema)
            column.addition = Addition(statement: statement, key: column.key, fill: added.fill)
            stages?.append(.defined(added, schema), by: statement, to: column)
            column.redefined = statement
            column.isMandatory = added.isMandatory
            place = wanted
        case .redefine(let name, let changed, let wanted?):
            if edit.isConditional, places[name.inLowercase] == nil { return }
            guard let index = index(of: changed.schema.name) else { throw Self.missing(changed.schema.name) }
            column = columns.remove(at: index)
            place = wanted
        default: return
        }
        guard columns.count < TableMapEvent.maxColumns else {
            throw Misfit(reason: "the table would have more than \(columns.count) columns")
        }
        switch place {
        case nil: columns.insert(column, at: (columns.lastIndex { !$0.isHidden } ?? -1) + 1)
        // MySQL keeps a generated primary key in front.
        case .first: columns.insert(column, at: columns.first?.isGeneratedKey == true ? 1 : 0)
        case .after(let name):
            guard let index = index(of: name) else { throw Self.missing(name) }
            columns.insert(column, at: index + 1)
        }
    }

    private func index(of name: String) -> Int? {
        let key = name.inLowercase
        return columns.firstIndex { $0.key == key }
    }

    private mutating func convert(to charset: Charset?, by statement: Int) {
        for index in columns.indices where !columns[index].isNeverText {
            if var definition = columns[index].definition {
                // If the same statement also defines a TEXT or BLOB column, servers may choose a shorter type for it.
                let isAmbiguous = definition.capacity != nil && columns[index].redefined == statement
                guard definition.holdsText || isAmbiguous else { continue }
                let isKnown = definition.convert(to: charset) && !definition.isUnsettled && !isAmbiguous
                columns[index].definition = isKnown ? definition : nil
            }
            stages?.append(.converted(charset), by: statement, to: columns[index])
            columns[index].redefined = statement
        }
    }

    // MARK: - Backwards

    /// Undoes the changes of one ALTER TABLE.
    ///
    /// The statement does not show where a column was that it has dropped or moved; see ``placed(by:)``.
    ///
    /// - Parameter statement: Its number.
    /// - Throws: ``Misfit`` if the changes do not fit the columns.
    mutating func undo(_ edits: [ColumnEdit], by statement: Int) throws(Misfit) {
        let places = try places()
        var isAdded = [Bool](repeating: false, count: columns.count)
        var restored: [Column] = []
        for edit in edits {
            if case .setDefault = edit.kind { continue }
            if edit.isConditional { throw Misfit(reason: "it is unknown whether the statement had an effect", remedy: .oldSchema) }
            if case .drop(let name) = edit.kind {
                restored.append(Column(name: name, definition: nil))
                restored[restored.count - 1].misplacement = Self.misplacement(of: name, "before it was dropped", by: statement)
                continue
            }
            if case .show = edit.kind { continue }
            guard let (name, newName) = edit.changed ?? edit.added else { continue }
            guard let index = places[newName.inLowercase] else { throw Self.missing(newName) }
            switch edit.kind {
            case .add: isAdded[index] = true
            case .redefine(_, _, let place):
                if place != nil { columns[index].misplacement = Self.misplacement(of: name, "before it was moved", by: statement) }
                columns[index].name = name
                columns[index].definition = nil
            case .rename:
                columns[index].name = name
                columns[index].definition?.name = name
            case .show, .setDefault, .changeKey, .drop, .convert, .setCharset: break
            }
        }
        columns = columns.indices.filter { !isAdded[$0] }.map { columns[$0] } + restored
        for edit in edits {
            switch edit.kind {
            case .show(let name, _): if let index = index(of: name) { columns[index].definition = nil }
            case .convert(let charset): forgetCharsets(before: charset)
            default: break
            }
        }
        _ = try self.places()
    }

    private static func misplacement(of name: String, _ verb: String, by statement: Int) -> TableLineage.Gap {
        TableLineage.Gap("the position of column `\(name)` \(verb) is unknown", by: statement, remedy: .oldSchema)
    }

    /// Forgets what CONVERT TO CHARACTER SET changed: the charset of text, the length of TEXT, and whether it was text at all if it is binary
    /// now.
    private mutating func forgetCharsets(before charset: Charset?) {
        for index in columns.indices {
            guard let definition = columns[index].definition else { continue }
            if definition.holdsText { columns[index].definition?.charset = nil }
            let wasOther = definition.type.hasSuffix("text") || definition.holdsBytes && (charset == .binary || charset == nil)
            // The conversion does not change the bytes of labels, so they were another text in the old charset.
            if wasOther || !definition.labels.isEmpty { columns[index].definition = nil }
        }
    }
}

// MARK: - In a binlog

extension TableLayout {
    /// The columns of an event; nil if the event does not contain all their names.
    init?(named map: TableMapEvent) {
        var columns: [Column] = []
        for column in map.columns {
            guard let name = column.name else { return nil }
            columns.append(Column(name: name, definition: ColumnSchema.text(column, named: name)))
        }
        self.init(columns: columns)
        for index in columns.indices { self.columns[index].setOrigin(index, in: map) }
    }

    /// The columns of an event. A column whose name is not known gets its number as its name: `@1`.
    init(numbered map: TableMapEvent) {
        self.init(
            columns: map.columns.enumerated().map { index, column in
                let name = column.name ?? (index == 0 && map.hasGeneratedKey ? TableSchema.generatedKey.name : "@\(index + 1)")
                return Column(name: name, definition: ColumnSchema.text(column, named: name))
            })
        for index in columns.indices { columns[index].setOrigin(index, in: map) }
        isNumbered = map.columns.contains { $0.name == nil }
    }

    /// The same columns, with a column that was dropped or moved at the only position where the types of an event allow it.
    ///
    /// - Throws: why the position of a column is not known.
    func placed(by map: TableMapEvent) throws(TableLineage.Gap) -> TableLayout {
        guard let lost = columns.last(where: { $0.misplacement != nil }), let gap = lost.misplacement else { return self }
        var layout = self
        layout.columns = columns.filter { $0.misplacement == nil }
        guard columns.count == map.columns.count else { throw gap }
        if map.columns.allSatisfy({ $0.name != nil }) {
            for (index, mapped) in map.columns.enumerated() where index <= layout.columns.count {
                guard let column = columns.first(where: { $0.misplacement != nil && $0.key == mapped.name?.inLowercase }) else { continue }
                layout.columns.insert(column, at: index)
            }
        } else {
            func fits(_ pair: (Column, TableMapEvent.Column)) -> Bool { pair.0.definition?.contradicts(pair.1) != true }
            let before = zip(layout.columns, map.columns).prefix(while: fits).count
            let after = zip(layout.columns.reversed(), map.columns.reversed()).prefix(while: fits).count
            guard before + after == layout.columns.count else { throw gap }
            layout.columns.insert(lost, at: before)
        }
        guard layout.columns.count == columns.count else { throw gap }
        return layout
    }

    /// The same columns, each with its index in an event as its origin.
    ///
    /// - Throws: ``Misfit`` if the event has other columns.
    func fitted(to map: TableMapEvent) throws(Misfit) -> TableLayout {
        var layout = self
        // A server may leave out virtual generated columns.
        let isWhole = columns.count == map.columns.count
        let places = columns.indices.filter { isWhole || columns[$0].definition?.isVirtual != true }
        guard places.count == map.columns.count else {
            throw Misfit(reason: "the table has \(map.columns.count) columns in the binlog instead of \(columns.count)")
        }
        for (index, place) in places.enumerated() {
            let column = columns[place]
            if let name = map.columns[index].name, name.inLowercase != column.key {
                throw Misfit(reason: "column \(index + 1) is `\(name)` in the binlog instead of `\(column.name)`")
            }
            if let definition = column.definition, definition.contradicts(map.columns[index]) {
                throw Misfit(reason: "the type of column \(index + 1) in the binlog does not match `\(column.name)` \(definition.typeText)")
            }
            layout.columns[place].setOrigin(index, in: map)
        }
        return layout
    }
}

extension ColumnSchema {
    /// The definition of a text column according to an event; nil for other columns, and if the event does not contain all of it. It is needed
    /// because CONVERT TO CHARACTER SET changes text columns without defining them.
    fileprivate static func text(_ column: TableMapEvent.Column, named name: String) -> ColumnSchema? {
        var (schema, missing) = described(by: column)
        guard missing == nil, schema.holdsText, schema.labels.isEmpty else { return nil }
        schema.name = name
        return schema
    }
}

extension TableLayout.Column {
    fileprivate mutating func setOrigin(_ index: Int, in map: TableMapEvent) {
        origin = index
        if index == 0, map.hasGeneratedKey, key == TableSchema.generatedKey.name { definition = definition ?? TableSchema.generatedKey }
        let column = map.columns[index]
        isNeverText = !(column.type.hasCollation || column.type == .enumeration || column.type == .set) || column.charset == .binary
    }

    /// Adds what another description of the same column contains. If they contradict each other, the definition is not known.
    mutating func agree(with other: Self) {
        guard var known = definition, let otherKnown = other.definition else {
            definition = definition ?? other.definition
            return
        }
        known.charset = known.charset ?? otherKnown.charset
        var same = otherKnown
        same.charset = same.charset ?? known.charset
        same.name = known.name
        if same.labels.shows(known.labels) { same.labels = known.labels }
        isDisputed = same != known
        definition = isDisputed ? nil : known
    }

    fileprivate mutating func rename(to name: String, by statement: Int) {
        guard name != self.name else { return }
        self.name = name
        definition?.name = name
        renamed = statement
    }
}

extension ColumnEdit {
    /// The column that is changed, and its name afterwards; nil for other changes.
    fileprivate var changed: (name: String, newName: String)? {
        switch kind {
        case .drop(let name): (name, name)
        case .redefine(let name, let column, _): (name, column.schema.name)
        case .rename(let name, let newName): (name, newName)
        case .show(let name, _), .setDefault(let name): (name, name)
        case .add, .changeKey, .convert, .setCharset: nil
        }
    }

    fileprivate var added: (name: String, newName: String)? {
        if case .add(let column, _) = kind { (column.schema.name, column.schema.name) } else { nil }
    }
}
