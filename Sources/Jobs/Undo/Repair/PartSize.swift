/// How many rows the next part of a repair has. A part should hold its locks only briefly, so its size follows the speed of the last one.
struct PartSize {
    static let maxRows = 1 << 16
    /// The time for the rows of a part, in addition to what an empty part costs. With a far server, it is twice that cost.
    private static let wanted = Duration.milliseconds(250)
    private static let firstRows = 500
    /// Smaller parts would hardly end sooner.
    private static let minRows = 100
    /// The answers for which a part waits before its COMMIT.
    private static let roundTrips = 5

    private let limit: Int
    private(set) var rows: Int

    /// - Parameter limit: The value of `--part-rows`; nil for none.
    init(limit: Int?) {
        self.limit = min(limit ?? .max, Self.maxRows)
        rows = min(self.limit, Self.firstRows)
    }

    /// Takes the times of a part. A far or slow server needs them for any number of rows, so a smaller part would not help.
    ///
    /// - Parameters:
    ///   - roundTrip: That of a short statement.
    ///   - scan: See ``RowUndoer/scanTime``.
    mutating func take(rows count: Int, in duration: Duration, roundTrip: Duration, commit: Duration, scan: Duration = .zero) {
        let fixed = roundTrip * Self.roundTrips + commit + scan
        let fitting = Double(count) * (max(Self.wanted, fixed * 2) / max(.milliseconds(1), duration - fixed))
        guard count >= rows || fitting < Double(count) else { return }
        rows = min(max(Self.minRows, Int(min(fitting, Double(2 * rows)))), limit)
    }
}
