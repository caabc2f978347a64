import ClusterAPI
import Common
import Glibc
import Job
import Terminal

/// The search of `locate --table`. A node searches for some seconds, so a long log takes several requests.
///
/// An archive may have the log of years. So the search ends with the answer that has a DROP or a TRUNCATE, and after some time if it has
/// found anything.
struct TableSearch {
    /// The node's first answer, with the changes of all answers.
    private(set) var answer: LocateAnswer
    /// Why the search could not go on.
    private(set) var failure: ToolError?

    /// - Parameters:
    ///   - timeout: does not end a search that has found nothing.
    ///   - searchBefore: asks for the changes before a transaction.
    init(
        after first: LocateAnswer, timeout: Duration = .seconds(30), searchBefore: (GTID) async throws(ToolError) -> LocateAnswer
    ) async {
        let deadline = ContinuousClock.now + timeout
        var (changes, page) = (TableChanges<LocatedTransaction>(), first)
        defer { TerminalLine.clear() }
        answer = first
        while true {
            for change in (page.earlier ?? []).reversed() { changes.add(change, effect: change.listedEffect) }
            (answer.earlier, answer.searchedFrom) = (changes.found.reversed(), page.searchedFrom)
            let hasAccident = changes.found.contains { $0.listedEffect == .removal }
            guard let oldest = page.searchedFrom, let gtid = try? GTID(parsing: oldest.gtid), !changes.isFull, !hasAccident,
                changes.found.isEmpty || .now < deadline
            else { return }
            if isatty(STDERR_FILENO) == 1 { TerminalLine.show("searching before \(oldest.time)") }
            do { page = try await searchBefore(gtid) } catch {
                failure = error
                return
            }
        }
    }

    /// - Parameter name: of the table.
    func text(of name: String) -> String {
        let changes = answer.earlier ?? []
        var table = Table(LocatedTransaction.headings)
        for change in changes { table.add(change.cells) }
        var text = changes.isEmpty ? "No transaction was found that changes \(name).\n" : table.text + "\n"
        if changes.count(where: { $0.listedEffect == .rows }) == TableChanges<Never>.maxRowChanges {
            text += "Only the last \(TableChanges<Never>.maxRowChanges) changes of rows are listed.\n"
        }
        if let oldest = answer.searchedFrom {
            return text + "The log was searched back to \(oldest.time). To go on, use --gtid \(oldest.gtid)\n"
        }
        let purged = answer.purgedGTIDSet.isEmpty ? "" : " It does not have \(answer.purgedGTIDSet.onOneLine)"
        return text + "The log was searched back to its beginning.\(purged)\n"
    }
}

extension LocatedTransaction {
    static let headings = ["TIME", "GTID", "FILE", "POSITION", "CHANGES"]

    /// Its line in a table with ``headings``.
    var cells: [String] { [time, gtid, file, "\(position)", summary] }
}
