import Common
import Synchronization

/// A test that is prepared for the type of its column, in whichever table.
struct CompiledTest: Sendable {
    /// The index of the column in the condition, at its first mention.
    let column: Int
    let test: ValueTest
}

/// The prepared tests of a long condition. Thousands of tables may have the same columns, and a copy of a long list for each of them would
/// take gigabytes. Several threads use it.
final class Compilations: Sendable {
    /// The tests, and the words without quotes that they compare as text.
    typealias Compilation = (tests: LogicalExpression<CompiledTest>, words: [String])

    /// Shorter conditions are prepared for each table, because threads read their own objects faster than shared ones.
    static let minConditionBytes: Int = 256
    private static let maxCount: Int = 256

    private let known: Mutex<[[TableMapEvent.Column]: Compilation]> = Mutex([:])

    /// - Parameter columns: the definitions of the condition's columns.
    func find(_ columns: [TableMapEvent.Column]) -> Compilation? { known.withLock { $0[columns] } }

    func add(_ compilation: Compilation, for columns: [TableMapEvent.Column]) {
        known.withLock { if $0.count < Self.maxCount { $0[columns] = compilation } }
    }
}

extension LogicalExpression<CompiledTest> {
    /// The same expression with one list for each series such as `id=1 OR id=2 OR id=3`.
    var joiningEqualities: Self {
        switch self {
        case .test: self
        case .not(let part): .not(part.joiningEqualities)
        case .has(let part, let truth): .has(part.joiningEqualities, truth)
        case .all(let parts): .all(parts.map(\.joiningEqualities))
        case .odd(let parts): .odd(parts.map(\.joiningEqualities))
        case .any(let parts): .any(Self.joiningEqualities(in: parts))
        }
    }

    private static func joiningEqualities(in parts: [Self]) -> [Self] {
        var (joined, rest) = ([Self](), parts[...])
        while let first = rest.first {
            let column = first.equality?.column
            let values = rest.prefix { column != nil && $0.equality?.column == column }.compactMap { $0.equality?.value }
            if let column, values.count > 1 {
                let test: ValueTest = values.sortedIntegers.map { .isAmong($0, hasNull: false) } ?? .equalsAny(ValueList(values))
                joined.append(.test(CompiledTest(column: column, test: test)))
            } else {
                joined.append(first.joiningEqualities)
            }
            rest = rest.dropFirst(max(1, values.count))
        }
        return joined
    }

    /// The sides of a comparison with `=`; nil for other expressions.
    private var equality: (column: Int, value: ColumnValue)? {
        guard case .test(let compiled) = self, case .comparison(.equal, let value) = compiled.test else { return nil }
        // With a fraction among them, integers would not be compared in both of their readings.
        if case .above = value { return nil }
        return (compiled.column, value)
    }
}

extension [ColumnValue] {
    /// Nil unless all of them are integers.
    var sortedIntegers: [Int128]? {
        let integers: [Int128] = compactMap { if case .integer(let integer) = $0 { integer } else { nil } }
        return integers.count == count ? integers.sorted() : nil
    }
}
