import Common

/// Why a value cannot be given the form that it would have today.
struct MigrationRefusal: Hashable, Sendable {
    /// What can make the refusal unnecessary.
    enum Remedy: Hashable, Sendable {
        case none
        /// The table's definition at the time of the row.
        case oldSchema
        /// The table's definition today.
        case schema
        /// SQL in place of row events.
        case sql
        /// Nothing, and the cause is the column's new type. So leaving out one row does not help.
        case otherType
    }

    /// What is said of the value or its column: "does not fit into tinyint".
    var problem: String
    /// Nil if only a schema shows the change.
    var statement: LoggedStatement?
    var remedy: Remedy
}

/// Takes the values of one column through every definition that it had from their time to today.
struct ColumnMigration {
    /// The type of today.
    private(set) var type: ValueType
    /// The conversions that can change or refuse a value.
    private(set) var conversions: [ValueConversion] = []
    /// Why NULL does not last until today; nil if it does.
    private(set) var nullRefusal: MigrationRefusal?
    /// The refusal for text that may have characters of several bytes; see ``ValueConversion/hasAmbiguousText``. Nil if there is no such text.
    private(set) var ambiguousTextRefusal: MigrationRefusal?
    /// Why no value lasts until today; nil if some do.
    private var replacement: MigrationRefusal?
    private let lastStatement: LoggedStatement?
    private let isMariaDB: Bool

    /// - Parameters:
    ///   - type: The type of the values.
    ///   - stages: What statements made of the column since.
    ///   - today: The column today.
    ///   - differs: Whether its definition may be another one than `type`, even if there are no stages.
    init(from type: ValueType, through stages: [ColumnStage], to today: TableToday.Column, differs: Bool, isMariaDB: Bool) {
        self.type = type
        self.isMariaDB = isMariaDB
        lastStatement = today.redefinedBy
        let lastDefined = stages.lastIndex { $0.declared != nil } ?? -1
        var isCompressed = type.isCompressed
        var isFinal = !differs && stages.isEmpty
        for (index, stage) in stages.enumerated() {
            switch stage.kind {
            case .defined(let declared, let schema):
                isCompressed = declared.isCompressed
                add(defined(schema, isCompressed: isCompressed), declared, stage.statement)
                if declared.refusesNull(stage.statement.clock) { refuseNull(by: stage.statement) }
                if schema?.isGenerated ?? declared.schema.isGenerated {
                    replacement = MigrationRefusal(
                        problem: "was replaced by a generated value", statement: stage.statement, remedy: .none)
                }
            case .unknown(let problem):
                replacement = MigrationRefusal(problem: problem, statement: stage.statement, remedy: .none)
                nullRefusal = replacement
            case .converted(let charset):
                var next = self.type.converted(to: charset, isMariaDB: isMariaDB)
                guard next.hasLabels, self.type.charset != .binary else {
                    add(next, nil, stage.statement)
                    continue
                }
                if self.type.labels.isEmpty, index > lastDefined, let definition = today.definition {
                    // The list of today shows which values the statement has kept. SQL names them by their numbers, because MySQL shows
                    // only the beginning of a label that it has damaged.
                    next = defined(definition, isCompressed: false)
                    conversions.append(ValueConversion(relabelling: self.type, to: next, statement: stage.statement, isMariaDB: isMariaDB))
                    next.column.labels = []
                    self.type = ValueType(next.column)
                    isFinal = true
                } else {
                    conversions.append(ValueConversion(relabelling: self.type, to: next, statement: stage.statement, isMariaDB: isMariaDB))
                    self.type = next
                }
            }
        }
        if today.isMandatory { refuseNull(by: lastStatement) }
        guard !isFinal, var definition = today.definition else { return }
        if definition.holdsText, definition.charset == nil, self.type.charset != .unknown, !self.type.isCharsetOpen {
            definition.charset = self.type.charset
        }
        // A server shows a question mark for each character of a label that is beyond U+FFFF.
        let shown = self.type.labels.map { String(String.UnicodeScalarView($0.unicodeScalars.map { $0.value > 0xffff ? "?" : $0 })) }
        if shown == definition.labels { definition.labels = self.type.labels }
        add(defined(definition, isCompressed: isCompressed), nil, lastStatement)
    }

    private func defined(_ schema: ColumnSchema?, isCompressed: Bool) -> ValueType {
        schema.map { ValueType($0, isCompressed: isCompressed, isMariaDB: isMariaDB) } ?? .unknown
    }

    private mutating func add(_ next: ValueType, _ declared: DeclaredColumn?, _ statement: LoggedStatement?) {
        if !type.isSame(as: next) || declared?.isNumbered == true {
            let conversion = ValueConversion(from: type, to: next, declared: declared, statement: statement, isMariaDB: isMariaDB)
            conversions.append(conversion)
            if conversion.hasAmbiguousText { ambiguousTextRefusal = refusal(.oldCharset, of: conversion) }
        }
        type = next
    }

    private mutating func refuseNull(by statement: LoggedStatement?) {
        nullRefusal = nullRefusal ?? MigrationRefusal(problem: "is not allowed in a NOT NULL column", statement: statement, remedy: .none)
    }

    /// The refusal for a value that depends on the definition of today, if that is not known.
    private var unknownToday: MigrationRefusal {
        MigrationRefusal(problem: "depends on the current column definition, which is unknown", statement: lastStatement, remedy: .schema)
    }

    /// Converts a value that is not NULL; see ``ValueConversion``.
    func migrate(_ value: inout [UInt8]) -> MigrationRefusal? {
        if let replacement { return replacement }
        for conversion in conversions {
            if let misfit = conversion.convert(&value) { return refusal(misfit, of: conversion) }
        }
        return type.isCharsetOpen && !value.isEmpty ? unknownToday : nil
    }

    func refusal(_ misfit: ValueConversion.Misfit, of conversion: ValueConversion) -> MigrationRefusal {
        let (source, target) = (conversion.source.name, conversion.target.name)
        let (problem, remedy): (String, MigrationRefusal.Remedy) =
            switch misfit {
            case .value where conversion.target.hasLabels: ("is not in the new ENUM or SET definition", .none)
            case .value: ("does not fit into \(target)", .none)
            case .oldSign: ("depends on whether the column was unsigned, which is unknown", .oldSchema)
            case .oldCharset: ("depends on the previous character set of the column, which is unknown", .oldSchema)
            case .oldLabels: ("depends on the previous ENUM or SET definition, which is unknown", .oldSchema)
            case .newType where type.isDescribed: ("depends on the previous character set of the table, which is unknown", .oldSchema)
            case .newType: (unknownToday.problem, .schema)
            case .timeZone: ("depends on the time zone of the statement, whose offset is unknown", .otherType)
            case .rule:
                (
                    "was converted from \(source) to \(target), and the result on the server is unknown",
                    conversion.source.family == conversion.target.family ? .none : .otherType
                )
            }
        return MigrationRefusal(problem: problem, statement: conversion.statement, remedy: remedy)
    }
}

extension TableToday.Column {
    /// The stages, with what the definition of today shows about them. A statement that names no charset gives a column that of its table.
    var settledStages: [ColumnStage] {
        guard let definition, case .defined(let last, let lastSchema)? = stages.last?.kind else { return stages }
        var stages = stages
        let isOpen = lastSchema?.holdsText == true && lastSchema?.charset == nil
        for index in stages.indices where isOpen && !last.hasCharset {
            guard case .defined(let declared, let schema?) = stages[index].kind, !declared.hasCharset, schema.charset == nil else {
                continue
            }
            stages[index].kind = .defined(declared, declared.column(inTableOf: definition.holdsBytes ? .binary : definition.charset))
        }
        if lastSchema?.isUnsettled ?? true { stages[stages.count - 1].kind = .defined(last, definition) }
        return stages
    }
}
