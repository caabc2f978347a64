import BinlogReader
import Common
import Glibc
import LogFormat

/// Finds the transactions that are missing before, between and after the inputs, while a tool reads them.
///
///     gaps.begin(input: input)
///     gaps.begin(file: path, segmentStart: nil, omission: nil)
///     try gaps.take(header, &walk)  // each event between transactions
///     gaps.take(transaction)
///     gaps.finish(selecting: filter)
///     for gap in gaps.found { try gap.check(against: filter) }
///
/// A file lists the GTIDs that were executed before it. Without GTIDs of MySQL, only the numbers in the names show a missing file. A hole
/// in the numbers of GTIDs proves nothing, because Group Replication leaves such holes.
package struct InputGaps {
    private struct File {
        let path: String
        /// See ``InputFile/segmentStart``.
        let segmentStart: UInt64?
        /// See ``LogBounds/omission``.
        let omission: String?
        /// From its first event; nil before that event.
        var serverID: UInt32?
        /// When its server closed it, in microseconds since 1970; 0 if no event shows that.
        var closedAt: UInt64 = 0
    }

    /// A node whose last transaction is younger than this, in microseconds, does not lag.
    private static let maxCurrentAge: UInt64 = 3_000_000
    private static let second: UInt64 = 1_000_000

    /// The gaps up to the last transaction, in the order of the inputs.
    package private(set) var found: [InputGap] = []
    /// Whether the first transaction of the current file is older than one of an earlier file.
    package private(set) var goesBack: Bool = false
    /// Whether the reader passes all transactions. Otherwise only names are compared.
    package var comparesGTIDs: Bool = true

    /// The gaps since the last transaction. The next one shows when they end. If it has a GTID, a gap without missing GTIDs is none.
    private var pending: [(gap: InputGap, lacksNoGTID: Bool)] = []
    /// The transactions in the files, and those that the files list as executed before them.
    private(set) var known: GTIDSet = GTIDSet()
    private var hasAnonymous: Bool = false
    /// The latest commit, in microseconds since 1970.
    private var latest: UInt64 = 0
    private var input: (name: String, openedAt: UInt64) = ("", 0)
    private var file: File?
    private var lastFile: File?
    private var isFirstOfInput: Bool = false
    /// Whether no transaction of the current file was read yet.
    private var isAtFileStart: Bool = false
    /// The gap that may be before the current file, and whether it is the last one in ``pending``; nil if the file is not checked.
    private var opening: (gap: InputGap, isPending: Bool)?
    /// Whether the last event of the current file names the next file. A relay log has such events in other places, too.
    private(set) var namesNext: Bool = false
    private var uncheckedFileCount: Int = 0

    package init() {}

    // MARK: - Files

    /// Begins an input of the command line.
    package mutating func begin(input name: String) {
        (input, isFirstOfInput) = ((name, UInt64(clamping: time(nil)) * Self.second), true)
        // The node begins such a dump inside its first file, so the second file lists transactions that were not sent.
        if BinlogServer.startsAtTime(name) { uncheckedFileCount = 2 }
    }

    /// Accepts what is missing before the next file, because the reader has left it out.
    package mutating func skipToNextFile() { uncheckedFileCount = max(1, uncheckedFileCount) }

    /// Begins a file.
    package mutating func begin(file path: String, segmentStart: UInt64?, omission: String?) {
        (lastFile, file) = (file, File(path: path, segmentStart: segmentStart, omission: omission))
        (opening, isAtFileStart, goesBack, namesNext) = (nil, true, false, false)
    }

    /// Takes the event that the reader is at, if it is outside of a transaction.
    package mutating func take(_ header: EventHeader, _ walk: inout FileWalk) throws(CodecError) {
        switch header.type {
        case .formatDescription where file?.serverID == nil: open(header)
        case .previousGTIDs where comparesGTIDs:
            try walk.loadWhole()
            let previous = try PreviousGTIDsEvent(decoding: walk.reader.head, checksum: walk.reader.checksum).gtidSet()
            // A relay log lists only what its replica has received since the last reset.
            if !previous.isEmpty || !header.flags.contains(.relayLog) { take(previous: previous) }
        case .gtidList where lastFile == nil:
            try walk.loadWhole()
            let isFirst = try GTIDListEvent(decoding: walk.reader.head, checksum: walk.reader.checksum).count == 0
            if let (gap, _) = opening { replaceOpening(with: isFirst ? nil : gap) }
        case .rotate where !header.flags.contains(.artificial), .stop:
            guard file?.segmentStart == nil else { return }
            file?.closedAt = UInt64(header.timestamp) * Self.second
            namesNext = header.type == .rotate
        default: break
        }
    }

    /// Takes the first event of a file.
    private mutating func open(_ header: EventHeader) {
        file?.serverID = header.serverID
        let isFirstOfInput = exchange(&self.isFirstOfInput, with: false)
        guard let file, exchange(&uncheckedFileCount, with: max(0, uncheckedFileCount - 1)) == 0 else { return }
        // The first event of a segment is that of a server's file, which is older.
        let seconds = min(file.segmentStart ?? UInt64(header.timestamp), CompactTime.latest)
        let end = file.segmentStart == 0 ? .max : (seconds + 1) * Self.second
        let name = NumberedName(ofFile: file.path)
        var gap: InputGap
        var isSuspected = false
        if let lastFile {
            gap = InputGap(place: .middle, description: "transactions are missing between \(lastFile.path) and \(file.path)")
            gap.start = max(latest + 1, lastFile.closedAt)
            if isFirstOfInput, let name, let last = NumberedName(ofFile: lastFile.path),
                let count = name.countOfFiles(after: last, isSameServer: file.serverID == lastFile.serverID), count > 0
            {
                gap.description = "\(count == 1 ? "a file is" : "\(count) files are") missing between \(lastFile.path) and \(file.path)"
                isSuspected = true
            }
        } else {
            let time = seconds == 0 ? "" : " at \(TransactionMatches.text(seconds * Self.second))"
            gap = InputGap(place: .beginning, description: "the log starts with \(file.path)\(time), and lacks earlier transactions")
            gap.isAtFile = [.file, .standardInput].contains(InputKind(of: input.name))
            isSuspected = file.segmentStart == nil && name?.number != 1
        }
        gap.end = end
        opening = (gap, false)
        if isSuspected { replaceOpening(with: gap) }
    }

    /// Takes the GTIDs that were executed before the current file.
    private mutating func take(previous: GTIDSet) {
        let missing = previous.subtracting(known)
        known.formUnion(previous)
        guard case (var gap, let isPending)? = opening else { return }
        if !missing.isEmpty {
            if gap.place == .middle { gap.description += " (\(TransactionMatches.text(missing)))" }
            gap.gtids = missing
            replaceOpening(with: gap)
        } else if isPending, !hasAnonymous {
            pending[pending.count - 1].lacksNoGTID = true
        }
        opening = nil
    }

    private mutating func replaceOpening(with gap: InputGap?) {
        if opening?.isPending == true { pending.removeLast() }
        if let gap { pending.append((gap, false)) }
        opening = gap.map { ($0, true) }
    }

    // MARK: - Transactions

    /// Takes a transaction, whether it is selected or not.
    package mutating func take(_ transaction: TransactionHead) {
        if let gtid = transaction.gtid { known.insert(gtid) } else { hasAnonymous = true }
        if isAtFileStart { endGaps(at: transaction.commitTime, hasGTID: transaction.gtid != nil) }
        (latest, namesNext) = (max(latest, transaction.commitTime), false)
    }

    /// Takes transactions that were not read one by one.
    ///
    /// - Parameter times: their commits, in microseconds since 1970; nil if they are not known.
    mutating func take(_ gtids: GTIDSet, committed times: ClosedRange<UInt64>?) {
        known.formUnion(gtids)
        guard let times else { return }
        if isAtFileStart { endGaps(at: times.lowerBound, hasGTID: true) }
        latest = max(latest, times.upperBound)
    }

    /// Takes the first commit of a file.
    private mutating func endGaps(at time: UInt64, hasGTID: Bool) {
        (isAtFileStart, opening, goesBack) = (false, nil, time < latest)
        for (var gap, lacksNoGTID) in exchange(&pending, with: []) where !(lacksNoGTID && hasGTID) {
            // MariaDB and MySQL 5.7 log whole seconds, so a missing transaction may have the same time.
            gap.end = min(gap.end, time % Self.second == 0 ? time + 1 : time)
            found.append(gap)
        }
    }

    // MARK: - The end

    /// Adds the gaps after the last transaction.
    ///
    /// - Parameters:
    ///   - filter: the selection; nil if it ends inside the inputs.
    ///   - lag: why the node that was read as a server may lack the newest transactions; nil if there is no such reason.
    package mutating func finish(selecting filter: TransactionFilter?, lag: String? = nil) {
        let hasGTIDs = !known.isEmpty
        found += exchange(&pending, with: []).filter { !($0.lacksNoGTID && hasGTIDs) }.map(\.gap)
        guard let filter, let file else { return }
        func gap(_ place: InputGap.Place, _ text: String) -> InputGap {
            InputGap(place: place, description: text, start: max(latest + 1, file.closedAt))
        }
        let time = TransactionMatches.text(max(latest, file.closedAt))
        if let reason = lag ?? file.omission { return found.append(gap(.lag, reason)) }
        let end = gap(.end, "the inputs end with \(file.path) at \(time), before the end of the time range")
        switch InputKind(of: input.name) {
        case .file, .standardInput:
            if namesNext || NumberedName(file.path)?.next.map({ access($0, F_OK) == 0 }) == true { found.append(end) }
        case .directory:
            let lag = gap(.lag, "\(input.name) is not the data directory of a running leader, and may lack transactions after \(time)")
            guard lag.mayBeSelected(by: filter), latest + Self.maxCurrentAge < input.openedAt else { return }
            switch DirectoryOwner(of: input.name) {
            case .leader: break
            case .otherNode: found.append(lag)
            case .nobody: found.append(end)
            }
        case .server, .archive: break
        }
    }
}
