import ClusterAPI
import Job

/// The result of `verify`.
struct Agreement {
    struct Node: Codable, Hashable {
        var name: String
        /// The address at which it answered; nil if none is known.
        @Nullable var admin: String?
        @Nullable var appliedIndex: UInt64?
        @Nullable var executedGTIDSet: String?
        /// The log's checksum up to the entry at which the nodes are compared.
        @Nullable var chain: String?
        /// Why it was not compared; nil if it was.
        @Nullable var problem: String?

        enum CodingKeys: String, CodingKey {
            case name, admin
            case appliedIndex = "applied_index"
            case executedGTIDSet = "executed_gtid_set"
            case chain, problem
        }
    }

    struct Difference: Codable, Hashable {
        /// The first entry that is known to differ.
        var index: UInt64
        /// Whether the entry before it is known to be equal. If that one is purged, an even earlier entry may differ.
        var isFirst: Bool

        enum CodingKeys: String, CodingKey {
            case index
            case isFirst = "is_first"
        }
    }

    /// The result as `--output json` prints it.
    struct JSONResult: Encodable {
        var agree: Bool
        var index: UInt64
        var gtidSet: String
        @Nullable var difference: Difference?
        var nodes: [Node]

        enum CodingKeys: String, CodingKey {
            case agree, index
            case gtidSet = "gtid_set"
            case difference, nodes
        }
    }

    var nodes: [Node]
    /// The entry at which the nodes are compared: the last one that all of them have applied.
    var index: UInt64
    /// The transactions that are executed up to that entry.
    var gtidSet: String
    var difference: Difference?

    /// The nodes that were compared.
    var compared: [Node] { nodes.filter { $0.problem == nil } }

    /// The names of the compared nodes, grouped by equal logs, in the order of the members.
    var groups: [[String]] {
        var groups: [(chain: String?, names: [String])] = []
        for node in compared {
            if let position = groups.firstIndex(where: { $0.chain == node.chain }) {
                groups[position].names.append(node.name)
            } else {
                groups.append((node.chain, [node.name]))
            }
        }
        return groups.map(\.names)
    }

    var outcome: CtlOutcome {
        if groups.count > 1 { return .different }
        return compared.count == nodes.count ? .success : .degraded
    }

    var json: JSONResult {
        JSONResult(agree: groups.count == 1, index: index, gtidSet: gtidSet, difference: difference, nodes: nodes)
    }

    var text: String {
        var table = Table(["NODE", "ADMIN", "APPLIED", "CHAIN AT \(index)"])
        for node in nodes {
            table.add([
                node.name, node.admin ?? Wording.absent, node.appliedIndex.map(String.init) ?? Wording.absent,
                node.problem ?? node.chain ?? Wording.absent,
            ])
        }
        return table.text + "\n" + verdict
    }

    private var verdict: String {
        var lines: [String] = []
        if let difference {
            let sides = groups.map { $0.joined(separator: ", ") }.joined(separator: " | ")
            let place = "entry \(difference.index) onward" + (difference.isFirst ? "" : ", or from an earlier entry that was purged")
            lines.append("the logs differ from \(place): \(sides)")
        } else if compared.count == 1 {
            lines.append("\(compared[0].name) has the log up to entry \(index): \(Wording.set(gtidSet))")
        } else {
            lines.append("\(compared.map(\.name).joined(separator: ", ")) agree up to entry \(index): \(Wording.set(gtidSet))")
        }
        let silent = nodes.filter { $0.problem != nil }.map(\.name)
        if !silent.isEmpty { lines.append("not compared: \(silent.joined(separator: ", "))") }
        return lines.map { $0 + "\n" }.joined()
    }
}
