import ClusterAPI
import Common
import LogFormat
import NodeBase

/// The members of a new cluster, as in `--initial-cluster n1=host:7707,n2=host:7707`. The first one creates it.
struct InitialCluster: Hashable, Sendable, CustomStringConvertible {
    struct Entry: Hashable, Sendable {
        var name: String
        var address: HostPort
    }

    let entries: [Entry]

    /// - Throws: ``NodeError`` with the mistake in the text.
    init(parsing text: String) throws {
        func wrong(_ reason: String) -> NodeError { NodeError("--initial-cluster \(text): \(reason)", exitCode: 64) }
        var entries: [Entry] = []
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let sides = part.split(separator: "=", maxSplits: 1)
            guard sides.count == 2, let address = HostPort(parsing: sides[1], defaultPort: MemberAddition.defaultPort) else {
                throw wrong("'\(part)' must be name=host:port")
            }
            let name = String(sides[0])
            guard name.utf8.count <= 255 else { throw wrong("a name can have at most 255 bytes") }
            guard !entries.contains(where: { $0.name == name }) else { throw wrong("'\(name)' is listed twice") }
            guard !entries.contains(where: { $0.address == address }) else { throw wrong("\(address) is listed twice") }
            entries.append(Entry(name: name, address: address))
        }
        guard entries.count <= Membership.maxMembers else { throw wrong("a cluster can have at most \(Membership.maxMembers) members") }
        self.entries = entries
    }

    subscript(name: String) -> HostPort? { entries.first { $0.name == name }?.address }

    /// The same text on every node that has the same list.
    var description: String { entries.map { "\($0.name)=\($0.address)" }.joined(separator: ",") }
}
