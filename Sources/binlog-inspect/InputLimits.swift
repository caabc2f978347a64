import BinlogInput
import Common

/// Decides what a gap in the inputs means for the output. Without that, "not printed" would read as "did not happen".
struct InputLimits {
    private let options: InspectOptions
    private let inputs: InputList
    /// The number of gaps that were judged.
    private(set) var judgedCount: Int = 0
    /// Why the selected period is incomplete; nil if it is complete.
    private(set) var firstGap: String?
    private var hasBeginning: Bool = false
    /// With `--verify`: the last input, unless it is a server, and the time in seconds at which its server has closed it.
    private var end: (path: String, time: UInt32)?

    init(_ inputs: InputList, _ options: InspectOptions) { (self.inputs, self.options) = (inputs, options) }

    /// Judges the gaps that were found since the last call. A listing only reports them.
    ///
    /// - Throws: `usage` if the output must be complete, and a selected transaction may be in a gap.
    mutating func judge(_ gaps: [InputGap]) throws(ToolError) {
        let filter = options.filter
        for gap in gaps.dropFirst(exchange(&judgedCount, with: gaps.count)) {
            // Absent GTIDs are reported at the end. A later input may still have them.
            if filter.included != nil, !options.needsCompleteInputs || inputs.mayOverlap { continue }
            guard gap.mayBeSelected(by: filter) else {
                let isOlderHistory = gap.place == .beginning && options.print.followsRows && filter.since == nil && filter.included == nil
                if isOlderHistory { options.logLine("\(gap); add older files or an archive as inputs") }
                continue
            }
            do throws(ToolError) { try gap.check(against: filter) } catch {
                guard options.needsCompleteInputs else {
                    firstGap = firstGap ?? "\(gap)"
                    // --verify has its own note for a gap between two files.
                    if !options.verify || gap.place != .middle { options.logLine("\(gap); \(error.hint ?? "")") }
                    continue
                }
                let printed = options.print.format == .sql && gap.place != .beginning ? "; only the SQL before the gap was printed" : ""
                throw ToolError(options.verify ? .damaged : error.code, file: error.file, error.reason + printed, hint: error.hint)
            }
        }
    }

    // MARK: - What only `--verify` demands

    /// Begins an input.
    mutating func begin(_ input: String) { end = InputKind(of: input) == .server ? nil : (input, 0) }

    /// Takes the time at which a file was begun, in seconds since 1970. A binlog that was reset does not show that it had more.
    mutating func begin(file path: String, at time: UInt32) {
        guard !exchange(&hasBeginning, with: true), options.verify, let since = options.filter.since, since < UInt64(time) * 1_000_000
        else { return }
        firstGap = "the log starts with \(path) at \(TransactionMatches.text(UInt64(time) * 1_000_000))"
    }

    /// Ends a file that its server has closed.
    mutating func end(closed path: String, at time: UInt32) { end = (path, time) }

    /// Adds what can be known only after the last input. Even a file that is still written must reach `--until`.
    mutating func finish(_ coverage: Coverage?) {
        if options.verify, let end, let until = options.filter.until,
            case let time = max(UInt64(end.time) * 1_000_000, coverage?.latest ?? 0),
            time + 1_000_000 < until
        {
            firstGap = firstGap ?? "the inputs end with \(end.path) at \(TransactionMatches.text(time)), before the end of the time range"
        }
        guard coverage?.mayRepeatAnonymous == true else { return }
        firstGap = firstGap ?? Self.overlap
        options.logLine(Self.overlap)
    }

    // MARK: - Messages

    static let overlap: String = "the inputs overlap in time, so transactions without GTIDs may appear twice"

    /// What the answer was made of; nil if no transaction is selected.
    static func summary(_ coverage: Coverage) -> String? {
        guard let period = coverage.period else { return nil }
        let gtids = coverage.selection.filter { !$0.isNewline }
        let repeated = coverage.repeatedCount > 0 ? "; \(coverage.repeatedCount) also found in an earlier input, counted once" : ""
        return "read \(coverage.count) transaction\(coverage.count == 1 ? "" : "s") from \(TransactionMatches.text(period.lowerBound)) to "
            + TransactionMatches.text(period.upperBound) + (gtids.isEmpty ? "" : ": \(gtids)") + repeated
    }
}

extension InspectOptions {
    /// Whether the output is used as a whole: a replay, an audit file or the history of a row. The other formats list what the inputs have.
    var needsCompleteInputs: Bool { print.tellsStory || print.format == .sql }
}
