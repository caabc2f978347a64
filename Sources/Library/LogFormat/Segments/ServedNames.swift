/// The names that consumers see of the binlog files of one epoch.
///
///     var names = ServedNames(state)
///     names.name(of: Array("binlog.000002".utf8))  // "binlog_kb.000006" after another server's "binlog.000005"
///
/// After a change of the upstream its files often have names that were there before. They get new names, so that a position that
/// a consumer has saved cannot lead into another server's file. An epoch that began at the feature levels 2 to 5 has its number in front
/// of the names instead, as in `e2-binlog.000002`. The log itself holds the upstream's own names.
public struct ServedNames: Hashable, Sendable {
    /// The most decimal digits of an epoch in a name. If a name begins with a longer number, that number is not an epoch.
    private static let maxEpochDigits = 9

    /// Empty if consumers see the upstream's own names.
    private let prefix: [UInt8]
    /// If it has a name for a file, the prefix is not used.
    private let numbering: FileNumbering?
    /// The last file, and the name that consumers see of it. They are kept because consecutive entries are mostly of the same file.
    private var file: [UInt8] = []
    private var servedFile: [UInt8] = []

    public init(_ state: LogState) {
        numbering = state.fileNumbering
        if let numbering {
            // For files after a restart with another log_bin. Their numbers begin again.
            prefix = numbering.base + Array("_e\(state.epoch)-".utf8)
        } else {
            prefix = state.hasFilePrefix ? Array("e\(state.epoch)-".utf8) : []
        }
    }

    /// Whether consumers see the upstream's own names.
    public var areUpstreams: Bool { prefix.isEmpty }

    /// The name that consumers see of a file, which is given by the upstream's own name.
    public mutating func name(of file: [UInt8]) -> [UInt8] {
        guard !prefix.isEmpty else { return file }
        if file != self.file {
            self.file = file
            servedFile = numbering?.name(of: file) ?? prefix + file
        }
        return servedFile
    }

    /// The epoch that a name begins with; 0 if it begins with none.
    public static func epoch(of name: [UInt8]) -> UInt64 {
        guard name.first == UInt8(ascii: "e"), let end = name.firstIndex(of: UInt8(ascii: "-")), (2...maxEpochDigits + 1).contains(end)
        else { return 0 }
        var epoch: UInt64 = 0
        for byte in name[1..<end] {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else { return 0 }
            epoch = epoch * 10 + UInt64(byte - UInt8(ascii: "0"))
        }
        return epoch
    }
}

extension LogState {
    /// The name that consumers see of ``file``.
    public var servedFile: [UInt8] {
        var names = ServedNames(self)
        return names.name(of: file)
    }

    /// The number of the epoch that the next change of the upstream begins.
    ///
    /// It is also higher than the epoch in the names of an upstream that is itself a Kingbus cluster. Otherwise the same name could come
    /// again for another file.
    public var nextEpoch: UInt64 { max(epoch, ServedNames.epoch(of: servedFile)) + 1 }

    /// Begins an epoch: the next events are in other files than the last ones.
    ///
    /// The files of the first epoch keep the upstream's names, because consumers know them by these names.
    public mutating func beginEpoch(_ number: UInt64) {
        hasFilePrefix = epoch > 0
        fileNumbering = nil
        epoch = number
    }

    /// Begins an epoch with one of the upstream's files. It continues the numbers of the earlier files.
    package mutating func beginEpoch(_ number: UInt64, with file: [UInt8]) {
        let numbering = epoch > 0 ? FileNumbering(beginningWith: file, after: self) : nil
        beginEpoch(number)
        if numbering != nil { (hasFilePrefix, fileNumbering) = (false, numbering) }
        self.file = file
    }

    /// Whether the present upstream can have a file of this name, and consumers do not see it by that name.
    package func isUpstreamsName(_ name: [UInt8]) -> Bool {
        guard !ServedNames(self).areUpstreams, let base = BinlogName(name)?.base else { return false }
        return base == BinlogName(file)?.base && base != fileNumbering?.base
    }

    /// The name that consumers see of such a file; nil if it is not one, or is from before the epoch's numbering.
    package func otherName(ofUpstreamFile name: [UInt8]) -> [UInt8]? {
        guard isUpstreamsName(name) else { return nil }
        var names = ServedNames(self)
        let other = names.name(of: name)
        return BinlogName(other)?.base == BinlogName(servedFile)?.base ? other : nil
    }
}
