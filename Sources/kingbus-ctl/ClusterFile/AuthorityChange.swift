import ClusterAPI
import Common
import Glibc
import NodeBase
import Terminal

/// The replacement of a cluster's authority in its folder, in two rounds of bundles. Each step can be repeated.
///
/// 1. All machines trust both authorities, and each node gets a certificate of the new one. The old authority signs the new one, so a machine
///    that does not have its bundle yet accepts these certificates, too.
/// 2. When all nodes have such a certificate, the machines stop trusting the old authority.
struct AuthorityChange {
    /// What signs the nodes' certificates.
    struct Signer {
        var authority: Certificate
        /// The certificates that a node sends after its own.
        var chain = ""
    }

    /// The cluster's folder.
    let folder: String

    /// The new authority's certificate. The file exists only during round 1.
    var nextFile: String { "\(folder)/next-ca.pem" }
    private var keyFile: String { "\(folder)/next-ca.key" }
    /// The new authority, signed by the old one.
    private var crossFile: String { "\(folder)/next-ca.cross.pem" }
    private var trustFile: String { "\(folder)/ca.pem" }

    var isUnderWay: Bool { access(nextFile, F_OK) == 0 }

    /// Each authority signs only its successor, so replicas that miss two changes cannot check the nodes any more.
    ///
    /// - Throws: if this machine has the file, and it lacks the newest authority.
    func requireNewest(in path: String) throws(ToolError) {
        guard let text = try? TextFile.read(path), let own = try TextFile.read(isUnderWay ? nextFile : trustFile),
            let newest = NodeBundle.certificates(in: own).first, !NodeBundle.certificates(in: text).contains(newest)
        else { return }
        throw ToolError(
            .failure, "nothing was changed: the replicas verify the nodes against \(path), which does not contain the newest CA",
            hint: "append \(trustFile) to that file, on this host and on each MySQL server")
    }

    /// Begins round 1, unless it is under way.
    func begin(for cluster: String, after old: Certificate) throws {
        guard !isUnderWay else { return }
        // With the same name, a client could take one authority for the other.
        let name = "Kingbus \(try Sealer.randomText(bytes: 4)) \(cluster)"
        let new = try Certificate(name: name, extensions: Certificate.authorityExtensions)
        let cross = try Certificate(name: name, extensions: Certificate.authorityExtensions, issuer: old, key: new.key)
        try TextFile.write(new.key, to: keyFile, mode: 0o600)
        try TextFile.write(cross.pem, to: crossFile, mode: 0o644)
        try TextFile.write(new.pem, to: nextFile, mode: 0o644)
    }

    /// Makes `ca.pem` ready for a round.
    ///
    /// - Parameter isLast: whether all nodes have a certificate of the new authority. The change ends then.
    /// - Returns: nil if no change is under way.
    func prepareRound(isLast: Bool) throws -> Signer? {
        guard let pem = try TextFile.read(nextFile), let key = try TextFile.read(keyFile), let cross = try TextFile.read(crossFile) else {
            return nil
        }
        let new = NodeBundle.certificates(in: pem)
        let others = NodeBundle.certificates(in: try TextFile.read(trustFile) ?? "").filter { !new.contains($0) }
        if isLast { try TextFile.write(key, to: "\(folder)/ca.key", mode: 0o600) }
        // A person may have appended further authorities.
        try TextFile.write((new + others.dropFirst(isLast ? 1 : 0)).joined(), to: trustFile, mode: 0o644)
        if isLast { for file in [nextFile, keyFile, crossFile] { unlink(file) } }
        return Signer(authority: Certificate(pem: pem, key: key), chain: cross)
    }

    /// The admin addresses at which no node shows a certificate of the new authority.
    func nodesWithoutNewCertificate(among endpoints: [String]) async -> [String] {
        var lacking: [String] = []
        for endpoint in endpoints {
            let answer = try? await AdminClient.with([endpoint], authority: nextFile, tool: "kingbus-ctl") {
                client async throws(ToolError) in
                try await client.request(API.health).raw
            }
            if answer == nil { lacking.append(endpoint) }
        }
        return lacking
    }
}
