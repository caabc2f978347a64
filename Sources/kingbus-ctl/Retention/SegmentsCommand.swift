import ArgumentParser
import ClusterAPI
import Common
import Job

struct SegmentsCommand: RepeatedCommand {
    static let configuration = CommandConfiguration(
        commandName: "segments",
        abstract: "Show the log segments of one node, oldest first.",
        discussion: """
            BEGAN is the time when the leader started the segment. TRANSACTIONS are the transactions that start in the segment.

            EXAMPLES
              kingbus-ctl segments
              kingbus-ctl segments --admin http://n2:8707 --output json
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var repetition: Repetition

    func view(_ client: AdminClient) async throws(ToolError) -> CommandView {
        // The files are the node's own, so it needs no leader.
        let answer = try await client.request(API.briefSegments) { _ in true }
        guard connection.output == .table else {
            let body = try JSON.encode(Self.withWholeSets(try answer.decoded()), escapesSlashes: false)
            return CommandView(answer: AdminClient.Answer(endpoint: answer.endpoint, body: body)) { "" }
        }
        let status = try await client.request(API.status, from: answer.endpoint).decoded()
        return CommandView(answer: answer.raw) { () throws(ToolError) in
            Self.table(try answer.decoded(), executed: status.executedGTIDSet)
        }
    }

    /// The answer that a node gives without `brief`. It can be larger than any answer that a client accepts.
    static func withWholeSets(_ segments: [SegmentAnswer]) -> [SegmentAnswer] {
        var before: GTIDSet?
        return segments.map { segment in
            var segment = segment
            segment.advance(&before)
            (segment.gtidSetBefore, segment.gtidSetAdded) = (before?.description, nil)
            return segment
        }
    }

    /// - Parameter executed: all transactions of the node.
    static func table(_ segments: [SegmentAnswer], executed: String) -> String {
        var table = Table(["FIRST ENTRY", "SIZE", "FILE", "BEGAN", "TRANSACTIONS"])
        var before: GTIDSet?
        let added = segments.map { $0.advance(&before) }
        let last = before.flatMap { (try? GTIDSet(parsing: executed))?.subtracting($0).description }
        for (segment, own) in zip(segments, added.dropFirst() + [last]) {
            let transactions = own.map(Wording.set) ?? Wording.absent
            table.add([
                "\(segment.firstIndex)", ByteAmount.text(segment.bytes), segment.path, segment.beganAt ?? Wording.absent, transactions,
            ])
        }
        table.add(["", ByteAmount.text(segments.reduce(0) { $0 + $1.bytes }), "in total"])
        return table.text
    }
}

extension SegmentAnswer {
    /// Changes the transactions before the previous file into those before this one. They are nil if they are not known.
    ///
    /// - Returns: the transactions that were added; nil if they are not known.
    @discardableResult
    fileprivate func advance(_ before: inout GTIDSet?) -> String? {
        if let gtidSetAdded, let added = try? GTIDSet(parsing: gtidSetAdded) {
            before?.formUnion(added)
            return gtidSetAdded
        }
        let earlier = before
        before = gtidSetBefore.flatMap { try? GTIDSet(parsing: $0) }
        guard let earlier else { return nil }
        return before?.subtracting(earlier).description
    }
}
