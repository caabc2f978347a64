/// Compares a column's old definition with today's, to find out whether each old value can be written into the column again.
///
///     let change = ColumnChange(from: map.columns[1], to: today.columns[1])
///     if let obstacle = change.obstacleToText { … }  // "`done` is no longer one of its allowed values"
public struct ColumnChange: Hashable, Sendable {
    /// The properties that are different, except the name and the position.
    public let aspects: [ColumnAspect]
    /// Why SQL cannot write every old value into the column without changing it; nil if it can.
    public let obstacleToText: String?
    /// Why some values have other bytes in a row event today; nil if all have the same bytes.
    ///
    /// A server may still reject the event if its TABLE_MAP has the old length: VARCHAR(10) for a VARCHAR(20) needs
    /// replica_type_conversions=ALL_NON_LOSSY, or a TABLE_MAP with today's length.
    public let obstacleToRow: String?
    /// Whether the old definition or today's is not known.
    public let isUndecided: Bool

    /// - Parameters:
    ///   - column: The column in the TABLE_MAP, completed with what is known of its definition at that time.
    ///   - definition: The old definition, if it is known. A TABLE_MAP does not contain the digits of FLOAT(8,2).
    public init(from column: TableMapEvent.Column, definition: ColumnSchema? = nil, to today: ColumnSchema) {
        var (then, missing) = ColumnSchema.described(by: column)
        if var definition {
            definition.charset = definition.charset ?? then.charset
            (then, missing) = (definition, nil)
        }
        var aspects: [ColumnAspect] = []
        if then.type != today.type || then.numbers != today.numbers { aspects.append(.type) }
        if then.isUnsigned != today.isUnsigned { aspects.append(.sign) }
        if let old = then.charset, let new = today.charset, old != new { aspects.append(.charset) }
        if then.labels != today.labels { aspects.append(.labels) }
        if then.isGenerated != today.isGenerated { aspects.append(.generation) }
        self.aspects = aspects
        let known = missing.map { "\($0) is unknown" }
        let isText = then.labels.isEmpty && then.holdsText && today.holdsText
        isUndecided = missing != nil || isText && (then.charset == nil || today.charset == nil)
        let generated = today.isGenerated && !then.isGenerated ? "it is now a generated column" : nil
        obstacleToText = known ?? generated ?? then.obstacleToText(in: today)
        obstacleToRow = known ?? generated ?? then.obstacleToRow(in: today)
    }
}

extension ColumnSchema {
    static let integerBytes = ["tinyint": 1, "smallint": 2, "mediumint": 3, "int": 4, "bigint": 8]

    package var fullType: String { isUnsigned ? "\(typeText) unsigned" : typeText }

    /// Whether the column has a list of allowed values.
    private var hasLabels: Bool { type == "enum" || type == "set" }

    /// Why SQL cannot write every value of this column into another one without changing it; nil if it can.
    fileprivate func obstacleToText(in other: ColumnSchema) -> String? {
        let misfit = "not every \(fullType) value fits in \(other.fullType)"
        if let bytes = Self.integerBytes[type], let otherBytes = Self.integerBytes[other.type] {
            let fits = isUnsigned == other.isUnsigned ? otherBytes >= bytes : isUnsigned && otherBytes > bytes
            return fits ? nil : misfit
        }
        if hasLabels, type == other.type {
            let others = Set(other.labels)
            return labels.first { !others.contains($0) }.map { "`\($0)` is no longer one of its allowed values" }
        }
        if holdsText, other.holdsText, !hasLabels, !other.hasLabels { return obstacleToCharacters(in: other, misfit) }
        if holdsBytes, other.holdsBytes {
            // BINARY pads values with zero bytes.
            if other.type == "binary" { return type == "binary" && numbers == other.numbers ? nil : misfit }
            return (other.capacity ?? other.numbers.first ?? 0) >= (capacity ?? numbers.first ?? 0) ? nil : misfit
        }
        guard type == other.type || other.type == "geometry" && Self.isGeometry(type) else {
            return "its type changed from \(fullType) to \(other.fullType)"
        }
        if other.isUnsigned, !isUnsigned { return misfit }
        switch type {
        case "decimal":
            guard numbers.count == 2, other.numbers.count == 2 else { return misfit }
            return other.numbers[1] >= numbers[1] && other.numbers[0] - other.numbers[1] >= numbers[0] - numbers[1] ? nil : misfit
        // FLOAT(8,2) rounds; without numbers nothing is rounded.
        case "float", "double": return other.numbers.isEmpty || other.numbers == numbers ? nil : misfit
        default: return (other.numbers.first ?? 0) >= (numbers.first ?? 0) ? nil : misfit
        }
    }

    private func obstacleToCharacters(in other: ColumnSchema, _ misfit: String) -> String? {
        guard let charset, let otherCharset = other.charset, let width = charset.characterBytes,
            let otherWidth = otherCharset.characterBytes
        else { return "its character set is unknown" }
        guard otherCharset.holds(charset) else { return "\(otherCharset.name) cannot represent every character of \(charset.name)" }
        if other.type == "char", type != "char" { return "CHAR does not preserve trailing spaces" }
        // A TEXT value may have as many characters as bytes.
        let characters = capacity ?? numbers.first ?? 0
        guard let otherCapacity = other.capacity else { return (other.numbers.first ?? 0) >= characters ? nil : misfit }
        let bytes = otherCharset.readsBytes(of: charset) ? capacity ?? characters * width : characters * otherWidth
        return otherCapacity >= bytes ? nil : misfit
    }

    /// Why some values have other bytes in row events of this column than in those of another one; nil if all have the same bytes.
    fileprivate func obstacleToRow(in other: ColumnSchema) -> String? {
        let misfit = "row events encode \(fullType) differently from \(other.fullType)"
        guard type == other.type, isUnsigned == other.isUnsigned else { return misfit }
        switch type {
        case "enum", "set":
            guard other.labels.starts(with: labels) else { return "its ENUM or SET values have been renumbered" }
            return labelBytes == other.labelBytes ? nil : misfit
        case "varbinary", "varchar", "char":
            if let obstacle = obstacleToText(in: other) { return obstacle }
            return readsBytes(in: other) && lengthBytes == other.lengthBytes ? nil : misfit
        case "bit":
            let (count, otherCount) = (numbers.first ?? 1, other.numbers.first ?? 1)
            return otherCount >= count && (otherCount + 7) / 8 == (count + 7) / 8 ? nil : misfit
        case "float", "double": return nil
        default:
            if holdsText, !readsBytes(in: other) { return misfit }
            return numbers == other.numbers ? nil : misfit
        }
    }

    private func readsBytes(in other: ColumnSchema) -> Bool {
        guard holdsText else { return true }
        guard let charset, let otherCharset = other.charset else { return false }
        return otherCharset.readsBytes(of: charset)
    }

    /// Bytes of the length before a value in a row event.
    private var lengthBytes: Int {
        let width = holdsText ? charset?.characterBytes ?? Charset.maxCharacterBytes : 1
        return (numbers.first ?? 0) * width > 255 ? 2 : 1
    }

    /// Bytes of a value of an ENUM or SET.
    package var labelBytes: Int {
        if type == "enum" { return labels.count < 256 ? 1 : 2 }
        return labels.count > 32 ? 8 : (labels.count + 7) / 8
    }

    private static func isGeometry(_ type: String) -> Bool {
        ["point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon", "geometrycollection"].contains(type)
    }
}
