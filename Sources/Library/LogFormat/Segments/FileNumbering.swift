import Common

/// The name of a binlog file: a base, a dot and a number.
package struct BinlogName: Hashable, Sendable {
    /// The end of a base whose numbers are Kingbus's own. Its first byte sorts after the dot.
    static let suffix: [UInt8] = Array("_kb".utf8)
    private static let minDigits: Int = 6

    package var base: [UInt8]
    package var number: UInt64

    init(base: [UInt8], number: UInt64) { (self.base, self.number) = (base, number) }

    /// Nil if the name does not end with a number.
    package init?(_ name: [UInt8]) {
        guard let dot = name.lastIndex(of: UInt8(ascii: ".")), let number = UInt64(String(decoding: name[(dot + 1)...], as: UTF8.self))
        else { return nil }
        self.init(base: Array(name[..<dot]), number: number)
    }

    /// The base without Kingbus's suffixes. Names with the same stem are ordered by their numbers.
    package var stem: ArraySlice<UInt8> {
        var stem = base[...]
        while true {
            stem = Generation.removingFileSuffix(from: stem)
            guard stem.suffix(Self.suffix.count).elementsEqual(Self.suffix) else { return stem }
            stem.removeLast(Self.suffix.count)
        }
    }

    /// As MySQL writes it.
    var bytes: [UInt8] {
        let digits = String(number)
        let zeros = String(repeating: "0", count: max(0, Self.minDigits - digits.utf8.count))
        return base + Array(".\(zeros)\(digits)".utf8)
    }
}

/// How the files of an epoch continue the numbers of the earlier ones: `binlog_kb.000006` follows `binlog.000005`.
///
/// Tools compare names and count them down, so the numbers go on. The base is not a server's, because the new server will use the same
/// numbers for other files. After a recovery the base ends with the generation instead, because the old cluster may use them, too.
package struct FileNumbering: Hashable, Sendable {
    private enum Tag { static let first: UInt16 = 1, served: UInt16 = 2, lowest: UInt16 = 3, earlierBase: UInt16 = 4 }

    /// The epoch's first file, by the upstream's name and by the name that consumers see.
    private let first: BinlogName
    private let served: BinlogName
    /// The first number that any epoch has served with this base.
    private let lowest: UInt64
    /// The base of the numbers below ``lowest``. It is nil, and not stored, if it is this base without ``BinlogName/suffix``.
    private let earlierBase: [UInt8]?

    /// Nil if the epoch's first file, or the last one before it, has no number that MySQL could have given it.
    init?(beginningWith file: [UInt8], after state: LogState) {
        guard let first = BinlogName(file), let last = BinlogName(state.servedFile), max(first.number, last.number) < UInt32.max else {
            return nil
        }
        let generation = state.settings.failover.generation
        let recoveredBase = generation == .first ? nil : Array(Generation.removingFileSuffix(from: last.base[...])) + generation.fileSuffix
        let continued = state.fileNumbering.flatMap { $0.base == last.base && recoveredBase ?? last.base == last.base ? $0 : nil }
        self.first = first
        served = BinlogName(base: continued?.base ?? recoveredBase ?? last.base + BinlogName.suffix, number: last.number + 1)
        lowest = continued?.lowest ?? served.number
        earlierBase = continued?.earlierBase ?? (recoveredBase == nil ? nil : last.base)
    }

    /// The base of the names that consumers see.
    var base: [UInt8] { served.base }

    /// The name that consumers see of an upstream's file; nil if the file is not in the series that the epoch began with.
    func name(of file: [UInt8]) -> [UInt8]? {
        guard let name = BinlogName(file), name.stem == first.stem, name.number >= first.number, name.number < UInt32.max else {
            return nil
        }
        return BinlogName(base: base, number: served.number &+ (name.number - first.number)).bytes
    }

    /// The file that a tool means if it has counted down to a number from before this base; nil for other names.
    package func earlierFile(calledBy file: [UInt8]) -> [UInt8]? {
        guard let name = BinlogName(file), name.base == base, name.number < lowest else { return nil }
        return BinlogName(base: earlierBase ?? base.dropLast(BinlogName.suffix.count), number: name.number).bytes
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.first, first.bytes)
        writer.field(Tag.served, served.bytes)
        writer.field(Tag.lowest, lowest)
        if let earlierBase { writer.field(Tag.earlierBase, earlierBase) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        var (first, served, lowest): (BinlogName?, BinlogName?, UInt64?) = (nil, nil, nil)
        var earlierBase: [UInt8]?
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.first: first = BinlogName(value.array)
            case Tag.served: served = BinlogName(value.array)
            case Tag.lowest: lowest = try fields.integer(value)
            case Tag.earlierBase: earlierBase = value.array
            default: throw fields.unknownField()
            }
        }
        guard let first, let served, let lowest else { throw CodecError(.invalid, at: 0, "the file numbering is incomplete") }
        (self.first, self.served, self.lowest, self.earlierBase) = (first, served, lowest, earlierBase)
    }
}
