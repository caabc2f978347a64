/// Transactions without GTIDs, by the bytes at which they begin: `binlog.000012:157:4711,binlog.000013:157`.
package struct Positions: Hashable, CustomStringConvertible {
    /// By the names of files, without their folders.
    private var offsets: [String: Set<UInt64>] = [:]

    init() {}

    /// Nil if the text has another form, or names nothing.
    package init?(parsing text: String) {
        for item in text.split(whereSeparator: { $0 == "," || $0.isNewline }) {
            let parts = item.split(separator: ":", omittingEmptySubsequences: false)
            let numbers = parts.dropFirst().compactMap { UInt64($0) }
            guard !parts[0].isEmpty, !numbers.isEmpty, numbers.count == parts.count - 1 else { return nil }
            offsets[Self.name(of: String(parts[0])), default: []].formUnion(numbers)
        }
        if offsets.isEmpty { return nil }
    }

    private static func name(of path: String) -> String { path.lastIndex(of: "/").map { String(path[$0...].dropFirst()) } ?? path }

    var count: Int { offsets.values.reduce(0) { $0 + $1.count } }

    mutating func insert(_ offset: UInt64, in path: String) { offsets[Self.name(of: path), default: []].insert(offset) }

    func contains(_ offset: UInt64, in path: String) -> Bool { offsets[Self.name(of: path)]?.contains(offset) == true }

    func hasFile(_ path: String) -> Bool { offsets[Self.name(of: path)] != nil }

    package var description: String {
        offsets.sorted { $0.key < $1.key }.map { ([$0.key] + $0.value.sorted().map(String.init)).joined(separator: ":") }
            .joined(separator: ",")
    }
}
