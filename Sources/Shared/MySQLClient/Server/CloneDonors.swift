import Common

/// The releases of the servers from which a server could be cloned. Each hint that advises `servers add --clone` adds the
/// ``caveat(for:)``, so that the advice also works in the middle of an upgrade.
package struct CloneDonors: Hashable, Sendable {
    /// The sentence for a hint that does not know the releases, or is about several servers.
    package static let condition: String = "A server that is to be cloned must first run the primary's MySQL release."

    private let releases: [ServerVersion]

    /// - Parameter releases: the primary's first. Empty if none is known.
    package init(_ releases: [ServerVersion] = []) { self.releases = releases }

    /// Whether MySQL clones between two releases. Before 8.0.37, even the patch level must be equal.
    package static func canClone(between one: ServerVersion, _ other: ServerVersion) -> Bool {
        (one.major, one.minor) == (other.major, other.minor) && (one.patch == other.patch || min(one, other) >= ServerVersion(8, 0, 37))
    }

    /// What must be done before a server of this release can be cloned, as a sentence with a leading space. It is empty if a donor fits, or
    /// if the releases are not known.
    package func caveat(for release: ServerVersion?) -> String {
        guard let release, let wanted = releases.first, !releases.contains(where: { Self.canClone(between: $0, release) }) else {
            return ""
        }
        return " MySQL cannot clone from \(Self.text(wanted)) to \(Self.text(release)), so first reinstall the server with MySQL "
            + "\(Self.text(wanted)) and an empty data directory, and add --login ADMIN to the clone command."
    }

    private static func text(_ release: ServerVersion) -> String { "\(release.major).\(release.minor).\(release.patch)" }
}
