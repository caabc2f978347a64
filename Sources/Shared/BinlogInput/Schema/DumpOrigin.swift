import Common

/// When a schema file was dumped, as far as mysqldump has recorded that. A dump does not record when its tables were altered.
struct DumpOrigin {
    /// The time is that of the client's zone, which the dump does not name. No zone is further ahead of UTC.
    private static let maxZoneSeconds: Int = 14 * 3600

    /// The transactions that the server had executed; nil if the dump has no GTID_PURGED.
    private(set) var gtids: GTIDSet?
    /// The earliest time that "Dump completed" can mean, in seconds since 1970; nil if the dump has no such line.
    private var earliestTime: Int?

    init(of text: [UInt8]) {
        for line in text.lazy.split(separator: UInt8(ascii: "\n")) {
            if line.starts(with: "SET @@GLOBAL.GTID_PURGED".utf8) || line.starts(with: "/* SET @@GLOBAL.GTID_PURGED".utf8) {
                let statement = text[line.startIndex...].prefix { $0 != UInt8(ascii: ";") }
                let set = statement.split(separator: UInt8(ascii: "'"), omittingEmptySubsequences: false).dropLast().last ?? []
                gtids = try? GTIDSet(parsing: String(decoding: set.drop { $0 == UInt8(ascii: "+") }, as: UTF8.self))
            } else if line.starts(with: "-- Dump completed on ".utf8) {
                let fields = Array(line).split { !$0.isASCIIDigit }.compactMap { UInt16(String(decoding: $0, as: UTF8.self)).map(Int.init) }
                guard fields.count == 6 else { continue }
                let time = CivilTime(date: (fields[0], fields[1], fields[2]), clock: (fields[3], fields[4], fields[5]))
                if time.exists { earliestTime = time.secondsSince1970 - Self.maxZoneSeconds }
            }
        }
    }

    /// What was read of a binlog.
    struct Extent {
        /// The transactions that were read; empty without GTIDs.
        var read: GTIDSet
        /// These, and those that the files list as executed before them.
        var known: GTIDSet
        /// The transactions that are missing between the files.
        var skipped: GTIDSet = GTIDSet()
        /// The time of the latest event, in seconds since 1970.
        var latestTime: UInt32
        /// Why files are missing; nil if no event shows that.
        var gap: String?
    }

    /// The part of the binlog before the dump that was not read; nil if the dump does not prove that there is one. A dump that is older
    /// than the end of the inputs does not depend on later files.
    func unread(after extent: Extent) -> UnreadLog? {
        if let gtids, !extent.read.isEmpty, !gtids.intersection(extent.known).isEmpty {
            let skipped = gtids.intersection(extent.skipped).subtracting(extent.known)
            // The files of a cloned or restored server do not list the transactions from before that.
            let missing = gtids.subtracting(extent.known).subtracting(gtids.holes(in: extent.known)).union(skipped)
            // The older dump of a replica may have errant transactions.
            guard !missing.isEmpty, extent.read.isSubset(of: gtids) || !skipped.isEmpty else { return nil }
            // A source that the files do not name may be a later primary, or one from before the clone. Only the time can decide that.
            if !skipped.isEmpty || missing.entries.contains(where: { extent.known.lastNumber(source: $0.source, tag: $0.tag) != nil }) {
                return UnreadLog(reason: extent.gap ?? "the inputs lack \(TransactionMatches.text(missing))")
            }
        }
        guard let gap = extent.gap, let earliestTime, earliestTime > extent.latestTime else { return nil }
        return UnreadLog(reason: gap)
    }
}
