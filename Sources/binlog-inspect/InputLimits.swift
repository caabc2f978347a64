import BinlogInput
import Common

/// Where the inputs begin and end, and what is missing between them. Without that, "not printed" would read as "did not happen".
struct InputLimits {
    private let filter: TransactionFilter
    /// Why the selected period is not whole.
    private(set) var gaps: [String] = []
    /// Whether the period must be shown to be whole.
    private let verifies: Bool
    private var hasBeginning = false
    /// The name of the last input, if it is a numbered file.
    private var last: (name: NumberedName, path: String)?
    /// The last input and the time of its last event in seconds, if it is a file that its server has closed. With
    /// `--verify`, it is set for each input but a server.
    private var end: (path: String, time: UInt32)?

    init(_ inputs: InputList, _ options: InspectOptions) {
        (filter, verifies) = (options.filter, options.verify)
        hasBeginning = inputs.beginning != nil
        guard let beginning = inputs.beginning, filter.included == nil, filter.since == nil || beginning.truncates(filter) else { return }
        let kind = InputKind(of: inputs.all[0])
        // An archive has said so already.
        if kind == .archive, filter.since != nil, !options.verify { return }
        gaps.append("\(beginning)" + (kind == .archive ? "" : "; add older files or an archive as inputs"))
    }

    /// Begins an input.
    ///
    /// - Returns: A line if files of the same binlog are missing before it.
    mutating func begin(_ input: String) -> String? {
        let name = InputKind(of: input) == .file ? NumberedName(ofFile: input) : nil
        defer { (last, end) = (name.map { ($0, input) }, verifies && InputKind(of: input) != .server ? (input, 0) : nil) }
        guard let name, let last, name.stem == last.name.stem,
            name.number > last.name.number, name.number - last.name.number > 1, filter.included == nil
        else { return nil }
        let count = name.number - last.name.number - 1
        return "\(count == 1 ? "a file is" : "\(count) files are") missing between \(last.path) and \(input)"
    }

    mutating func add(gap: String) { gaps.append(gap) }

    /// Takes the time at which a file was begun, in seconds since 1970. A binlog that was reset does not show that it had more.
    mutating func begin(file path: String, at time: UInt32) {
        guard !exchange(&hasBeginning, with: true), verifies, let since = filter.since, since < UInt64(time) * 1_000_000 else { return }
        gaps.append("the log starts with \(path) at \(TransactionMatches.text(UInt64(time) * 1_000_000))")
    }

    /// Ends a file that its server has closed.
    mutating func end(closed path: String, at time: UInt32) { end = (path, time) }

    /// Adds what can be known only after the last input.
    mutating func finish(_ coverage: Coverage?, expecting expected: GTIDSet, findsHoles: Bool) {
        if let end, let until = filter.until, case let time = max(UInt64(end.time) * 1_000_000, coverage?.latest ?? 0),
            time + 1_000_000 < until
        {
            gaps.append("the inputs end with \(end.path) at \(TransactionMatches.text(time)), before the end of the time range")
        }
        if coverage?.mayRepeatAnonymous == true {
            gaps.append("the inputs overlap in time, so transactions without GTIDs may appear twice")
        }
        guard findsHoles, filter.included == nil, let coverage else { return }
        let holes = coverage.holes(expecting: expected, isWhole: filter.isEmpty).subtracting(filter.excluded ?? GTIDSet())
        if !holes.isEmpty { gaps.append("there is a gap: these GTIDs are missing from the inputs: \(holes)".prefix(1000).description) }
    }

    /// What the answer was made of; nil if no transaction is selected.
    static func summary(_ coverage: Coverage) -> String? {
        guard let period = coverage.period else { return nil }
        let gtids = coverage.selection.filter { !$0.isNewline }
        let repeated = coverage.repeatedCount > 0 ? "; \(coverage.repeatedCount) also found in an earlier input, counted once" : ""
        return "read \(coverage.count) transaction\(coverage.count == 1 ? "" : "s") from \(TransactionMatches.text(period.lowerBound)) to "
            + TransactionMatches.text(period.upperBound) + (gtids.isEmpty ? "" : ": \(gtids)") + repeated
    }
}
