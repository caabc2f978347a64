import ArgumentParser
import ClusterAPI
import Common
import Job

struct SegmentsCommand: RepeatedCommand {
    static let configuration = CommandConfiguration(
        commandName: "segments",
        abstract: "Shows the log files of one node, the oldest first.",
        discussion: """
            BEGAN is the time when the leader began the file. TRANSACTIONS are those that begin in it.

            EXAMPLES
              kingbus-ctl segments
              kingbus-ctl segments --admin http://n2:8707 --output json
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var repetition: Repetition

    func view(_ client: AdminClient) async throws(ToolError) -> CommandView {
        // The files are the node's own, so it needs no leader.
        let answer = try await client.request(API.segments) { _ in true }
        guard connection.output == .table else { return CommandView(answer: answer.raw) { "" } }
        let status = try await client.request(API.status, from: answer.endpoint).decoded()
        return CommandView(answer: answer.raw) { () throws(ToolError) in
            Self.table(try answer.decoded(), executed: status.executedGTIDSet)
        }
    }

    /// - Parameter executed: all transactions of the node.
    static func table(_ segments: [SegmentAnswer], executed: String) -> String {
        var table = Table(["FIRST ENTRY", "SIZE", "FILE", "BEGAN", "TRANSACTIONS"])
        // The transactions before each file, and after the last one.
        let sets = (segments.map(\.gtidSetBefore) + [executed]).map { try? GTIDSet(parsing: $0) }
        for (number, segment) in segments.enumerated() {
            let own =
                if let before = sets[number], let after = sets[number + 1] { Wording.set("\(after.subtracting(before))") } else {
                    Wording.absent
                }
            table.add(["\(segment.firstIndex)", Wording.bytes(segment.bytes), segment.path, segment.beganAt ?? Wording.absent, own])
        }
        table.add(["", Wording.bytes(segments.reduce(0) { $0 + $1.bytes }), "in total"])
        return table.text
    }
}
