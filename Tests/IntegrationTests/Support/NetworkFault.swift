/// A fault that a member's firewall causes in the traffic of its interface.
enum NetworkFault: Equatable {
    /// The member receives nothing, and can send nothing.
    case isolation
    /// The member and the other members receive nothing from each other. The member still reaches the primary.
    case partition
    /// The member receives nothing from the other members.
    case deafness
    /// The other members receive nothing from this member.
    case muteness
    /// The primary refuses connections, and those that are open are reset.
    case primaryRefuses
    /// This many of a thousand packets that the member receives are lost.
    case loss(perMille: Int)
    /// The member receives nothing from this address for this TCP port. Nil stands for all. With a port, the member's own connections still work.
    case drop(from: String? = nil, port: Int? = nil)
    /// No member reaches this TCP port of the member, not even that member itself.
    case cutOff(port: Int)

    /// The rules of the firewall, in the format of iptables-restore.
    var rules: [String] {
        let members = NamespaceNetwork.memberAddresses
        switch self {
        case .isolation: return ["-A INPUT -i eth0 -j DROP", "-A OUTPUT -o eth0 -j DROP"]
        case .partition: return Self.deafness.rules + Self.muteness.rules
        case .deafness: return ["-A INPUT -i eth0 -s \(members) -j DROP"]
        case .muteness: return ["-A OUTPUT -o eth0 -d \(members) -j DROP"]
        case .primaryRefuses: return ["-A OUTPUT -o eth0 -d \(NamespaceNetwork.outsideAddress) -p tcp -j REJECT --reject-with tcp-reset"]
        case .loss(let perMille):
            return ["-A INPUT -i eth0 -m statistic --mode random --probability \(Double(perMille) / 1000) -j DROP"]
        case .cutOff(let port): return ["-A INPUT -s \(members) -p tcp --dport \(port) -j DROP"]
        case .drop(let address, let port):
            return ["-A INPUT -i eth0 \(address.map { "-s \($0) " } ?? "")\(port.map { "-p tcp --dport \($0) " } ?? "")-j DROP"]
        }
    }
}
