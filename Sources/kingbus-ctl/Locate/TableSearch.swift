import ClusterAPI
import Common
import Glibc
import Job
import Terminal

/// The search of `locate --table`. A node searches for some seconds, so a long log takes several requests.
///
/// An archive may have the log of years. So the search ends with the answer that has a DROP or a TRUNCATE, and after some time. If it
/// has found nothing, the name may be misspelt: it then also ends after a few segments, and asks the user.
struct TableSearch {
    /// No further request is sent after so long.
    static let searchTimeout = Duration.seconds(30)

    /// The node's first answer, with the changes of all answers.
    private(set) var answer: LocateAnswer
    /// Why the search could not go on.
    private(set) var failure: ToolError?

    /// - Parameters:
    ///   - isWhole: whether neither the time nor the number of segments ends the search.
    ///   - searchBefore: asks for the changes before a transaction.
    init(
        after first: LocateAnswer, isWhole: Bool = false, timeout: Duration = searchTimeout,
        searchBefore: (GTID) async throws(ToolError) -> LocateAnswer
    ) async {
        let deadline = ContinuousClock.now + timeout
        var (changes, page) = (TableChanges<LocatedTransaction>(), first)
        defer { TerminalLine.clear() }
        answer = first
        var segments: UInt64 = 0
        while true {
            for change in (page.earlier ?? []).reversed() { changes.add(change, effect: change.effect ?? .statement) }
            (answer.earlier, answer.searchedFrom) = (changes.found.reversed(), page.searchedFrom)
            segments += min(page.searchedSegments ?? 0, .max - segments)
            answer.searchedSegments = page.searchedSegments == nil ? nil : segments
            let isOver = .now >= deadline || changes.found.isEmpty && segments >= LocateListing.maxSegments
            let hasAccident = changes.found.contains { $0.effect == .removal }
            guard let oldest = page.searchedFrom, let gtid = try? GTID(parsing: oldest.gtid), !changes.isFull, !hasAccident,
                isWhole || !isOver
            else { return }
            if isatty(STDERR_FILENO) == 1 { TerminalLine.show("searching before \(oldest.time)") }
            do { page = try await searchBefore(gtid) } catch {
                failure = error
                return
            }
        }
    }

    /// Whether nothing was found, but an older part of the log may have changes.
    var isUndecided: Bool { answer.earlier?.isEmpty != false && answer.searchedFrom != nil }

    /// - Parameter name: of the table.
    func text(of name: String) -> String {
        if isUndecided, let oldest = answer.searchedFrom {
            return "No change to \(name) was found back to \(oldest.time). The older part of the log was not searched.\n"
                + "Check the name. To search the whole log, add --all. To continue from here, use --gtid \(oldest.gtid)\n"
        }
        let changes = answer.earlier ?? []
        var table = Table(LocatedTransaction.headings)
        for change in changes { table.add(change.cells) }
        var text = changes.isEmpty ? "No transaction was found that changes \(name).\n" : table.text + "\n"
        if changes.count(where: { $0.effect == .rows }) == TableChanges<Never>.maxRowChanges {
            text += "Only the last \(TableChanges<Never>.maxRowChanges) row changes are listed.\n"
        }
        if let oldest = answer.searchedFrom {
            return text + "The log was searched back to \(oldest.time). To continue, use --gtid \(oldest.gtid)\n"
        }
        let purged =
            answer.purgedGTIDSet.isEmpty ? "" : " Already purged, and not searched: \(Wording.briefSet(answer.purgedGTIDSet))"
        return text + "The log was searched back to its beginning.\(purged)\n"
    }
}

extension LocatedTransaction {
    static let headings = ["TIME", "GTID", "FILE", "POSITION", "CHANGES"]

    /// Its line in a table with ``headings``.
    var cells: [String] { [time, gtid, file, "\(position)", summary] }
}
