extension ColumnSchema {
    package static let integerTypes: [ColumnType: String] = [
        .tiny: "tinyint", .short: "smallint", .int24: "mediumint", .long: "int", .longLong: "bigint",
    ]
    /// By `geometry_type`, from 0 on.
    package static let geometryNames = [
        "geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon", "geometrycollection",
    ]

    /// The column as a TABLE_MAP describes it.
    ///
    /// - Returns: the column, and what the description would need but the event does not contain, as a phrase; nil if nothing is missing.
    package static func described(by column: TableMapEvent.Column) -> (schema: ColumnSchema, missing: String?) {
        var schema = ColumnSchema(name: column.name ?? "", type: "")
        var missing: String?
        let metadata = column.metadata
        schema.isGenerated = column.isGenerated
        schema.isVisible = column.isVisible ?? true
        if column.type.hasSign, column.type != .year {
            schema.isUnsigned = column.isUnsigned ?? false
            if column.isUnsigned == nil { missing = "its former signedness" }
        }
        let charset = column.charset
        let isBinary = charset == .binary
        /// In characters, or in bytes.
        let length = metadata / (isBinary ? 1 : charset.characterBytes ?? 1)
        func setText(_ text: String, _ binary: String, numbers: [Int] = []) {
            schema.type = isBinary ? binary : text
            schema.numbers = numbers
            if charset == .unknown { missing = "its former character set" } else if !isBinary { schema.charset = charset }
        }
        func setTime(_ type: String, digits: Int) {
            schema.type = type
            schema.numbers = digits > 0 ? [digits] : []
        }
        switch column.type {
        case .float: schema.type = "float"
        case .double: schema.type = "double"
        case .newDecimal, .decimal:
            schema.type = "decimal"
            schema.numbers = [metadata >> 8, metadata & 255]
        case .bit:
            schema.type = "bit"
            schema.numbers = [metadata]
        case .year: schema.type = "year"
        case .date, .newDate: schema.type = "date"
        case .time: setTime("time", digits: column.fractionDigits)
        case .time2: setTime("time", digits: metadata)
        case .dateTime: setTime("datetime", digits: column.fractionDigits)
        case .dateTime2: setTime("datetime", digits: metadata)
        case .timestamp: setTime("timestamp", digits: column.fractionDigits)
        case .timestamp2: setTime("timestamp", digits: metadata)
        case .string where column.address != nil: schema.type = column.address.map { "\($0)" } ?? ""
        case .string: setText("char", "binary", numbers: [length])
        case .varchar, .varString: setText("varchar", "varbinary", numbers: [length])
        case .varcharCompressed: setText("varchar", "varbinary", numbers: [max(0, metadata - 1) / (charset.characterBytes ?? 1)])
        case .tinyBlob, .blob, .mediumBlob, .longBlob, .blobCompressed:
            let prefix = ["tiny", "", "medium", "long"][min(max(metadata, 1), 4) - 1]
            setText(prefix + "text", prefix + "blob")
        case .enumeration, .set:
            schema.type = column.type == .set ? "set" : "enum"
            schema.charset = charset == .unknown ? nil : charset
            schema.labels = column.labelTexts
            if column.labels.isEmpty { missing = "its former list of values" }
        case .json: schema.type = "json"
        case .geometry: schema.type = Self.geometryNames[Int(min(column.geometryType ?? 0, UInt64(Self.geometryNames.count - 1)))]
        case .vector:
            schema.type = "vector"
            schema.numbers = column.dimensions.map { [Int(clamping: $0)] } ?? []
        default: if let type = Self.integerTypes[column.type] { schema.type = type } else { missing = "its former type" }
        }
        return (schema, missing)
    }

    /// Whether an event shows that its column is not this one.
    func contradicts(_ column: TableMapEvent.Column) -> Bool {
        guard fits(column) else { return true }
        if column.type.hasSign, column.type != .year, let isUnsigned = column.isUnsigned, isUnsigned != self.isUnsigned { return true }
        if !column.labels.isEmpty, !labels.isEmpty, !labels.shows(column.labelTexts) { return true }
        guard column.charset != .unknown, column.type != .geometry else { return false }
        if holdsBytes { return column.charset != .binary }
        guard holdsText, let charset, let bytes = charset.characterBytes else { return false }
        if column.charset != charset { return true }
        guard type == "char" || type == "varchar", let length = numbers.first else { return false }
        // MariaDB's compressed columns have a byte more.
        return ![length * bytes, length * bytes + 1].contains(column.metadata)
    }
}

extension TableMapEvent.Column {
    /// The values of an ENUM or SET in UTF-8, as the server shows them.
    ///
    /// CONVERT TO CHARACTER SET does not change their bytes. The byte of `é` in latin1, for example, is not valid in utf8mb4. MySQL shows such a
    /// value up to its first invalid byte.
    package var labelTexts: [String] { decodedLabels.map { String($0.unicodeScalars.prefix { $0 != "\u{fffd}" }) } }

    /// The values of an ENUM or SET in UTF-8, with U+FFFD for bytes that are not text.
    var decodedLabels: [String] {
        guard !labels.isEmpty else { return [] }
        let converter = TextConverter(labelCharset ?? charset)
        return labels.map { label in
            var sink = ByteSink(capacity: label.count)
            label.withUnsafeBytes { _ = converter.convert($0, into: &sink) }
            return sink.string
        }
    }
}
