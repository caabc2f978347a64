import Common
import LogFormat
import MySQLClient
import NodeFailover

/// Fits the hints to the releases of the servers, which differ during an upgrade. A server that is down for its upgrade counts with the
/// release of its last response.
extension ServerOverview {
    /// Whether all servers are known to run at least this release. A GRANT replicates, and stops the applier of a server that does not have
    /// the privilege.
    func doAllServersRun(atLeast oldest: ServerVersion) -> Bool {
        settings.servers.allSatisfy { server in view[server.name].release.map { $0 >= oldest } == true }
    }

    /// The advice about a server, without what another server could not apply.
    func advice(in facts: ObservedServer, for role: Requirement.Role) -> [Finding] {
        facts.findings(for: role, .advice).filter { $0.remedy.oldestRelease.map(doAllServersRun) ?? true }
    }

    /// The servers that could be the donor of a clone to this server, the primary first.
    func donors(for name: String) -> [RegisteredServer] {
        let donors = settings.servers.filter { other in
            other.name != name && other.standing == .member && !other.mayLackRows(view[other.name].facts)
                && !settings.rows[other.serverUUID].isMarked && (isPrimary(other) || view[other.name].facts != nil)
        }
        return donors.filter(isPrimary) + donors.filter { !isPrimary($0) }
    }

    /// The releases from which a server of this name could be cloned. It need not be registered.
    package func cloneDonors(for name: String) -> CloneDonors { CloneDonors(donors(for: name).compactMap { view[$0.name].release }) }

    /// See `CloneDonors.caveat(for:)`.
    package func cloneCaveat(for server: RegisteredServer) -> String {
        cloneDonors(for: server.name).caveat(for: view[server.name].release)
    }
}
