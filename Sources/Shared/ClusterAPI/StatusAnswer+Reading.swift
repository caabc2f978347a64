import Common

extension StatusAnswer {
    package var hasLeader: Bool { !(leader ?? "").isEmpty }

    /// The nodes' MySQL ports, as far as they are known. The first one has the fewest readers.
    package var mysqlPorts: [HostPort] {
        let addresses = members.compactMap { member in
            member.mysql.flatMap { HostPort(parsing: $0) }.map { (name: member.name, address: $0) }
        }
        func readers(_ name: String) -> Int { replicas.count { $0.node == name } }
        let first = addresses.indices.min { readers(addresses[$0].name) < readers(addresses[$1].name) } ?? 0
        return (addresses[first...] + addresses[..<first]).map(\.address)
    }

    /// Reads a GTID set that the cluster has sent.
    package func set(_ text: String) throws(ToolError) -> GTIDSet {
        do throws(CodecError) { return try GTIDSet(parsing: text) } catch {
            throw ToolError(.failure, "\(node): cannot parse a GTID set reported by the cluster: \(error)")
        }
    }
}
