import Common
import Glibc

extension ConditionCompiler {
    /// Converts a value to the type of a column.
    ///
    /// - Parameter value: not NULL.
    mutating func value(
        _ value: ConditionValue, _ comparison: ConditionTest.Comparison, _ column: Column
    ) throws(RowCondition.ParseError) -> ColumnValue {
        switch column.kind {
        case .integer: return try integer(value, column)
        case .bit: return try integer(value, column)
        case .year: return try year(value, column)
        case .decimal: return .decimal(try number(value, column).exact)
        case .float:
            guard let number = Float(try number(value, column).digits), number.isFinite else { throw refusal(value, column) }
            return .float(number)
        case .double:
            guard let number = Double(try number(value, column).digits), number.isFinite else { throw refusal(value, column) }
            return .double(number)
        case .date, .dateTime, .oldDateTime, .mariaDateTime: return .dateTime(try dateTime(value, comparison, column, hasZone: false))
        case .timestamp, .oldTimestamp, .mariaTimestamp: return .dateTime(try dateTime(value, comparison, column, hasZone: true))
        case .time, .oldTime, .mariaTime: return .time(try time(value, column))
        case .enumeration where column.column.labels.isEmpty, .set where column.column.labels.isEmpty:
            guard value.text.map({ ExactNumber(Array($0.utf8)) != nil }) ?? true else { throw unknownLabels(value, column) }
            return try integer(value, column)
        case .enumeration where column.masks(value), .set where column.masks(value): throw maskedLabels(value, column)
        case .enumeration:
            noteLabel(value, column)
            return .text(try text(value, column))
        case .set, .json, .text, .compressed(_, isText: true): return .text(try text(value, column))
        case .address(_, let kind): return .text(try address(value, kind, comparison, column))
        case .binary, .fixedBinary, .compressed(_, isText: false):
            return .bytes(value.bytes ?? value.text.map { Array($0.utf8) } ?? [])
        case .geometry, .vector:
            guard let bytes = value.bytes else { throw refusal(value, column) }
            return .bytes(bytes)
        case .null: return .bytes([])
        }
    }

    /// The number 0 in the type of a numeric column. `IS TRUE` compares the column with it.
    func zero(of column: Column, at place: Int) throws(RowCondition.ParseError) -> ColumnValue {
        switch column.kind {
        case .integer, .bit, .year: return .integer(0)
        case .float: return .float(0)
        case .double: return .double(0)
        case .decimal:
            guard let zero = ExactNumber([UInt8(ascii: "0")]) else { break }
            return .decimal(zero)
        default: break
        }
        throw error(at: place, "IS TRUE and IS FALSE require a number, but `\(column.name)` of \(tableName) is not numeric")
    }

    // MARK: - Numbers

    /// A number, and its digits as Swift reads them.
    private func number(
        _ value: ConditionValue, _ column: Column
    ) throws(RowCondition.ParseError) -> (exact: ExactNumber, digits: String) {
        var digits = value.text?.trimmingSpaces ?? ""
        if let bytes = value.bytes {
            guard bytes.count <= 16 else { throw error(at: value.place, "a number cannot exceed 16 bytes") }
            digits = "\(bytes.reduce(0 as UInt128) { $0 << 8 | UInt128($1) })"
        } else if case .plain(let text) = value.content, ["true", "false"].contains(text.lowercased()) {
            digits = text.lowercased() == "true" ? "1" : "0"
        }
        guard let exact = ExactNumber(Array(digits.utf8)) else { throw refusal(value, column) }
        return (exact, digits)
    }

    private func integer(_ value: ConditionValue, _ column: Column) throws(RowCondition.ParseError) -> ColumnValue {
        let (floor, isWhole) = try number(value, column).exact.floor
        return isWhole ? .integer(floor) : .above(floor)
    }

    private func year(_ value: ConditionValue, _ column: Column) throws(RowCondition.ParseError) -> ColumnValue {
        let year = try integer(value, column)
        // For MySQL, 26 is 2026 and 70 is 1970; '0' is 2000, but 0 is the year 0000.
        guard case .integer(let number) = year, 0..<100 ~= number else { return year }
        if number == 0 {
            if case .plain = value.content { return year }
            if value.text?.count == 4 { return year }
        }
        throw error(at: value.place, "the year must have four digits")
    }

    // MARK: - Dates and times

    private func dateTime(
        _ value: ConditionValue, _ comparison: ConditionTest.Comparison, _ column: Column, hasZone: Bool
    ) throws(RowCondition.ParseError) -> Int64 {
        guard let text = value.text?.trimmingSpaces else { throw refusal(value, column) }
        if let read = DateTimeText(text) {
            guard hasZone || !read.hasZone else {
                throw error(at: value.place, "`\(column.name)` of \(tableName) has no time zone; omit the time zone")
            }
            return read.value
        }
        // A month or a year alone stands for the time at which it begins. This is correct only for `<` and `>=`.
        guard comparison == .less || comparison == .greaterOrEqual, let match = text.wholeMatch(of: /([0-9]{4})(?:-([0-9]{1,2}))?/),
            let year = Int64(match.1), case let month = match.2.flatMap({ Int64($0) }) ?? 0, month <= 12
        else { throw refusal(value, column) }
        return TemporalText.midnight(year: year, month: month, day: 0)
    }

    private func time(_ value: ConditionValue, _ column: Column) throws(RowCondition.ParseError) -> Int64 {
        let bytes = Array((value.text?.trimmingSpaces ?? "").utf8)
        guard let time = bytes.withUnsafeBytes({ TemporalText.time($0) }), time.magnitude < 839 * 3_600_000_000 else {
            throw refusal(value, column)
        }
        return time
    }

    // MARK: - Text

    private func text(_ value: ConditionValue, _ column: Column) throws(RowCondition.ParseError) -> ComparedText {
        if let text = value.text { return ComparedText(Array(text.utf8), column.collation(for: value)) }
        let charset = column.column.charset
        guard [.utf8mb4, .utf8mb3, .ascii, .unknown].contains(charset) else {
            throw error(at: value.place, "`\(column.name)` of \(tableName) is text in \(charset.name); compare it with text")
        }
        return ComparedText(value.bytes ?? [], column.collation(for: value))
    }

    /// A UUID or an internet address, as the server prints it.
    private func address(
        _ value: ConditionValue, _ kind: TableMapEvent.AddressKind, _ comparison: ConditionTest.Comparison, _ column: Column
    ) throws(RowCondition.ParseError) -> ComparedText {
        guard let text = value.text?.trimmingSpaces.lowercased() else { throw refusal(value, column) }
        guard kind != .uuid else {
            let digits = text.filter { $0 != "-" }
            guard digits.utf8.count == 32, digits.allSatisfy({ $0.isASCII && $0.isHexDigit }) else { throw refusal(value, column) }
            var (shown, rest) = ("", digits[...])
            for length in [8, 4, 4, 4, 12] {
                shown += (shown.isEmpty ? "" : "-") + rest.prefix(length)
                rest = rest.dropFirst(length)
            }
            return ComparedText(Array(shown.utf8), .exact)
        }
        // As text, 10.0.0.9 comes after 10.0.0.10.
        guard !comparison.isOrder else { throw error(at: value.place, "addresses can only be compared with =, != and IN") }
        let family = kind == .inet4 ? AF_INET : AF_INET6
        var bytes = [UInt8](repeating: 0, count: 16)
        var shown = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        guard inet_pton(family, text, &bytes) == 1, inet_ntop(family, &bytes, &shown, socklen_t(INET6_ADDRSTRLEN)) != nil else {
            throw refusal(value, column)
        }
        return ComparedText(shown.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, .exact)
    }

    /// Notes a value that an ENUM does not have. An older or a newer definition of the table may have it.
    private mutating func noteLabel(_ value: ConditionValue, _ column: Column) {
        let labels = column.column.labels.map { String(decoding: $0, as: UTF8.self) }
        guard let text = value.text, !text.isEmpty, !labels.contains(text), labels.allSatisfy({ $0.utf8.allSatisfy { $0 < 0x80 } }) else {
            return
        }
        let shown = labels.prefix(Self.maxLabels).map { "'\($0)'" }.joined(separator: ", ") + (labels.count > Self.maxLabels ? ", …" : "")
        hints.append("`\(column.name)` of \(tableName) cannot be '\(text)'; valid values are \(shown)")
    }

    private static var maxLabels: Int { 20 }

    func unknownLabels(_ value: ConditionValue, _ column: Column) -> RowCondition.ParseError {
        labelError(
            at: value.place,
            "the binlog has no ENUM or SET labels for `\(column.name)` of \(tableName) (binlog_row_metadata was not FULL); add a "
                + "--schema that has them, or compare with the numeric value")
    }

    func maskedLabels(_ value: ConditionValue, _ column: Column) -> RowCondition.ParseError {
        labelError(
            at: value.place,
            "the schema shows ? for characters such as emojis in the values of `\(column.name)` of \(tableName); write ? in their place")
    }

    private func labelError(at place: Int, _ reason: String) -> RowCondition.ParseError {
        var error = error(at: place, reason)
        error.lacksLabels = true
        return error
    }

    // MARK: - Refusals

    private func refusal(_ value: ConditionValue, _ column: Column) -> RowCondition.ParseError {
        let shown = value.text.map { "'\($0)'" } ?? "this"
        let reason =
            switch column.kind {
            case .integer, .bit, .year, .enumeration, .set:
                "is not a number" + (value.hasComma ? "; to match one of several values, use IN (2, 3)" : "")
            case .decimal, .float, .double:
                "is not a number" + (value.hasComma ? "; use a decimal point, as in 12.50" : "")
            case .date: "is not a date; use the format 2026-12-31"
            case .time, .oldTime, .mariaTime: "is not a time; use the format 13:05:07"
            case .geometry, .vector: "cannot be compared; specify the value's bytes, as in 0x0102"
            case .address: "is not an address of this type"
            default: "is not a date and time; use the format '2026-12-31 13:05:07'"
            }
        return error(at: value.place, "\(shown) \(reason) (`\(column.name)` of \(tableName))")
    }
}

extension ConditionValue {
    fileprivate var hasComma: Bool { text?.contains(",") == true }
}

extension String {
    fileprivate var trimmingSpaces: String {
        let start = drop(while: \.isWhitespace)
        return String(start[..<(start.lastIndex { !$0.isWhitespace }.map { start.index(after: $0) } ?? start.startIndex)])
    }
}
