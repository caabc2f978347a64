/// A way to undo the accident of a ``BusyCase``.
enum BusyForm: String, CaseIterable {
    case sql, binlog, repair = "--repair"
}

/// A reason for an undo to stop.
enum BusyObstacle: String, CaseIterable {
    /// The undo would destroy a later write, or leave an orphan.
    case conflict
    /// A later write has met the accident's rows, and the values alone do not show whether it would be lost.
    case laterWrite = "later write"
    case cascade, trigger
}

/// Counts how the undos of ``BusyCase``s ended.
struct BusyTally: RandomRunTally {
    enum Ending: Hashable {
        /// The rows are the model's.
        case exact(afterLaterWrites: Bool)
        /// The undo has stopped, or skipped conflicts, with nothing wrong.
        case stopped(BusyObstacle)
    }

    private var counts: [BusyForm: [Ending: Int]] = [:]

    mutating func record(_ ending: Ending, of form: BusyForm) { counts[form, default: [:]][ending, default: 0] += 1 }

    func count(_ ending: Ending, of form: BusyForm) -> Int { counts[form]?[ending] ?? 0 }

    static func += (tally: inout BusyTally, other: BusyTally) { tally.counts.merge(other.counts) { $0.merging($1, uniquingKeysWith: +) } }

    var text: String {
        BusyForm.allCases.map { form in
            let (busy, quiet) = (count(.exact(afterLaterWrites: true), of: form), count(.exact(afterLaterWrites: false), of: form))
            let stops = BusyObstacle.allCases.map { "\(count(.stopped($0), of: form)) × \($0.rawValue)" }.joined(separator: ", ")
            return "\n  \(form.rawValue): \(busy + quiet) exactly, \(busy) of them after later writes; stopped: \(stops)"
        }.joined()
    }
}
