import Common

/// The values of `IN (…)`, which may be thousands. They all have the type of one column.
///
/// A column's value is only compared with those that may be equal to it. They are found by a key, which is a hash of what all equal values
/// have in common. The keys never decide a comparison.
struct ValueList: Sendable {
    /// The result of a search.
    enum Finding {
        case equal, different
        /// No value is equal in all collations, but one may be in that of the column: see ``NearMatch``.
        case near
        /// The column's value is damaged.
        case incomparable
    }

    /// So few values are compared faster than a long text is hashed.
    private static let maxUnindexedCount: Int = 4

    private let values: [ColumnValue]
    /// That of the column; ``Collation/exact`` if no value is compared by it. Equal bytes have equal keys in each collation.
    private let collation: Collation
    /// The indices of the values by their keys.
    private var places: [UInt64: [Int]] = [:]
    /// The indices of the values that have too many keys.
    private var unkeyed: [Int] = []

    /// - Parameter values: at least one.
    init(_ values: [ColumnValue]) {
        self.values = values
        let collations = values.lazy.compactMap { if case .text(let text) = $0 { text.collation } else { nil } }
        collation = collations.first { !$0.isExact } ?? .exact
        guard values.count > Self.maxUnindexedCount else { return }
        var keys = ValueKeys()
        for (place, value) in values.enumerated() {
            keys.set(to: value, collation)
            guard let all = keys.all else {
                unkeyed.append(place)
                continue
            }
            for key in all { places[key, default: []].append(place) }
        }
    }

    /// - Parameter value: not NULL.
    func find(_ value: borrowing RowValue, _ scratch: inout ComparisonScratch) -> Finding {
        guard values.count > Self.maxUnindexedCount else { return find(value, among: values.indices, &scratch) }
        guard scratch.setKeys(to: value, like: values[0], collation) else { return .incomparable }
        guard let keys = scratch.keys.all else { return find(value, among: values.indices, &scratch) }
        var candidates = unkeyed
        for key in keys { if let found = places[key] { candidates += found } }
        return find(value, among: candidates, &scratch)
    }

    private func find(_ value: borrowing RowValue, among places: some Sequence<Int>, _ scratch: inout ComparisonScratch) -> Finding {
        var finding = Finding.different
        for place in places {
            guard let order = values[place].order(of: value, &scratch, isEquality: true) else { return .incomparable }
            if order == .equal { return .equal }
            if order.contains(.equal) { finding = .near }
        }
        return finding
    }
}

extension ComparisonScratch {
    /// Sets ``keys`` to those of a column's value. It reads the value as ``ColumnValue/order(of:_:isEquality:)`` does.
    ///
    /// - Parameter model: any value of the column's type.
    /// - Returns: false if the value is damaged.
    fileprivate mutating func setKeys(to value: borrowing RowValue, like model: ColumnValue, _ collation: Collation) -> Bool {
        let read: ColumnValue?
        switch model {
        case .integer, .above: read = value.wholeNumber.map(ColumnValue.integer)
        case .float: read = value.floatingPoint.flatMap { $0.isNaN ? nil : .float(Float($0)) }
        case .double: read = value.floatingPoint.flatMap { $0.isNaN ? nil : .double($0) }
        case .dateTime: read = TemporalText.dateTime(text(of: value)).map(ColumnValue.dateTime)
        case .time: read = TemporalText.time(text(of: value)).map(ColumnValue.time)
        case .decimal(let number):
            let text = text(of: value)
            keys.set(toDigits: text.lazy.filter(\.isASCIIDigit).map { $0 - UInt8(ascii: "0") })
            return number.order(of: text) != nil
        case .text, .bytes:
            let text = comparedBytes(of: value)
            keys.set(toText: text, collation)
            return true
        }
        if let read { keys.set(to: read, collation) }
        return read != nil
    }
}

/// The keys of one value. Two values that may be equal have a key in common.
struct ValueKeys {
    /// Each letter with several readings multiplies the keys of a text.
    private static let maxCount: Int = 64
    /// The offset basis and the prime of the hash FNV-1a.
    private static let start: UInt64 = 0xcbf2_9ce4_8422_2325
    private static let prime: UInt64 = 0x100_0000_01b3

    private var keys: [UInt64] = []

    /// Nil if there are too many. The value must then be compared with all others.
    var all: [UInt64]? { keys.count > Self.maxCount ? nil : keys }

    fileprivate mutating func set(to value: ColumnValue, _ collation: Collation) {
        switch value {
        case .integer(let number), .above(let number): set(to: UInt64(truncatingIfNeeded: number))
        case .decimal(let number): set(toDigits: number.digits)
        // -0 equals 0.
        case .float(let number): set(to: Double(number).magnitude.bitPattern)
        case .double(let number): set(to: number.magnitude.bitPattern)
        case .dateTime(let number), .time(let number): set(to: UInt64(bitPattern: number))
        case .text(let text): text.bytes.withUnsafeBytes { set(toText: $0, collation) }
        case .bytes(let bytes): bytes.withUnsafeBytes { set(toText: $0, collation) }
        }
    }

    private mutating func set(to key: UInt64) {
        keys.removeAll(keepingCapacity: true)
        keys.append(key)
    }

    /// The zeros are left out, because those at the ends do not change a number.
    fileprivate mutating func set(toDigits digits: some Sequence<UInt8>) {
        set(to: digits.reduce(Self.start) { $1 == 0 ? $0 : Self.adding(UInt32($1), to: $0) })
    }

    fileprivate mutating func set(toText text: UnsafeRawBufferPointer, _ collation: Collation) {
        switch collation {
        case _ where collation.isExact: set(to: text.reduce(Self.start) { Self.adding(UInt32($1), to: $0) })
        case .binary: set(to: IteratorSequence(CodePoints(text)).reduce(Self.start) { Self.adding(letter: $1, to: $0) })
        case .baseLetters: set(to: IteratorSequence(BaseLetters(text)).reduce(Self.start) { Self.adding(letter: $1, to: $0) })
        // Any two texts may be equal.
        case .irregular: set(to: Self.start)
        case .other(let readings, _):
            keys.removeAll(keepingCapacity: true)
            append(text, readings)
            readings.withoutDigraphs(text)?.withUnsafeBytes { append($0, readings) }
        }
    }

    /// Appends a key for each way to read a text.
    private mutating func append(_ text: UnsafeRawBufferPointer, _ readings: Readings) {
        let first = keys.count
        keys.append(Self.start)
        for character in IteratorSequence(CodePoints(text)) {
            if character.isPrintableASCII {
                for index in first..<keys.count { keys[index] = Self.adding(letter: character.lowercasedASCII, to: keys[index]) }
                continue
            }
            let (letters, end) = (readings.readings(of: character), keys.count)
            for index in first..<end {
                let before = keys[index]
                for (number, reading) in letters.enumerated() {
                    let key = reading.reduce(before) { Self.adding(letter: $1, to: $0) }
                    if number == 0 { keys[index] = key } else { keys.append(key) }
                }
            }
            if keys.count > Self.maxCount { return }
        }
    }

    /// Spaces are left out, because most collations ignore those at the end.
    private static func adding(letter: UInt32, to key: UInt64) -> UInt64 { letter == .space ? key : adding(letter, to: key) }

    private static func adding(_ number: UInt32, to key: UInt64) -> UInt64 { (key ^ UInt64(number)) &* prime }
}
