import Common
import LogFormat

/// What a data directory remembers of clusters that it has left: see ``Log/forceNewCluster(incarnation:endsFormerMembers:settings:)``.
///
/// The file is written before the entry that makes this node the only member. So its incarnation counts only if the log has that entry. A
/// directory that is still in its first cluster has no such file.
struct FormerMembers: Hashable {
    /// `KBF1`, then the incarnation, the members as in a membership entry, and a CRC-32C.
    private static let magic: UInt32 = 0x3146_424B
    /// The longest file that is read.
    private static let maxFileBytes = 16 << 20

    /// This node's incarnation in the cluster that it begins.
    var incarnation: UInt64
    /// The members of all clusters that it has left. It is one of them, with its former incarnations.
    var members: [Member]

    init(incarnation: UInt64, members: [Member]) {
        self.incarnation = incarnation
        self.members = members
    }

    /// Nil if there is no such file.
    init?(opening path: String, _ fileSystem: any FileSystem) throws(LogError) {
        guard try fileSystem.exists(path) else { return nil }
        let file = try fileSystem.open(path, .read)
        let bytes = try file.bytes(at: 0, count: Int(min(try file.size(), UInt64(Self.maxFileBytes))))
        guard let content = SmallFile.unsealed(bytes.span.bytes) else { throw .corruption(file: path, "checksum mismatch") }
        var reader = ByteReader(content)
        guard (try? reader.uint32()) == Self.magic, let incarnation = try? reader.uint64(), incarnation != 0,
            let membership = try? Membership(decoding: reader.rest())
        else { throw .corruption(file: path, "not a valid list of former members") }
        self.init(incarnation: incarnation, members: membership.members)
    }

    func write(to path: String, in directory: String, _ fileSystem: any FileSystem) throws(LogError) {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: Self.magic)
        bytes.append(littleEndian: incarnation)
        bytes.append(contentsOf: Membership(members: members).encoded())
        try SmallFile.create(path, SmallFile.sealed(bytes), in: directory, fileSystem)
    }

    /// Gives the node its new incarnation if the log has the entry that names it, and notes the members that it has left.
    func apply(to recovered: inout RecoveredLog) {
        let name = recovered.identity.name
        let current = recovered.state?.membership.members ?? []
        if current.contains(where: { $0.name == name && $0.incarnation == incarnation }) { recovered.identity.incarnation = incarnation }
        let identity = recovered.identity
        // If a crash came before the entry was durable, the node has not left its cluster.
        guard members.contains(where: { $0.name == name && $0.incarnation != identity.incarnation }) else { return }
        recovered.formerMembers = members.filter { former in !current.contains { $0.isSame(as: former) } }
    }
}

extension DataDirectory {
    var formerMembers: String { "\(path)/former" }
}
