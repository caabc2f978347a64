/// Why a change of the archive was not made.
package struct ArchiveRefusal: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// This node does not lead, or has only just begun to.
        case notLeader
        /// No majority has stored the change in time. It may still be made.
        case undecided
        /// The archive's settings were changed in the meantime.
        case changed
        /// The request itself is wrong.
        case invalid
        /// The cluster has no archive.
        case off
        /// The store cannot be used, or an object cannot be read.
        case store
        /// The store has objects of another cluster, or another cluster still writes there.
        case otherCluster
        /// The store lacks objects of this cluster.
        case incomplete
        case paused
        case notPaused
        /// The leader watches whether another cluster still writes. The same request succeeds a little later, if none does.
        case watching
    }

    package var code: Code
    package var message: String
    /// What a person can do.
    package var hint: String

    init(_ code: Code, _ message: String, hint: String) { (self.code, self.message, self.hint) = (code, message, hint) }

    package var description: String { message }

    /// Whether it says nothing about the store, and the same step may succeed in a moment.
    var isRace: Bool { code == .notLeader || code == .undecided || code == .changed }

    static let notLeader = ArchiveRefusal(.notLeader, "this node is not the leader", hint: "Try again in a moment.")
    static let undecided = ArchiveRefusal(
        .undecided, "a quorum did not store the change in time; the change may still be applied, or be lost",
        hint: "Before you try again, check with kingbus-ctl archive status whether the change was applied.")
    static let changed = ArchiveRefusal(.changed, "the archive was changed concurrently", hint: "Try again.")
    static let off = ArchiveRefusal(.off, "the cluster has no archive", hint: "Set one up with kingbus-ctl archive set URL.")
    static let awaitsClaim = ArchiveRefusal(
        .paused, "the cluster was recovered, and writes to no archive until it has taken over the servers",
        hint: "kingbus-ctl status shows what it waits for. Archiving then resumes automatically.")
    static let paused = ArchiveRefusal(
        .paused, "the archive is paused, so nothing is deleted", hint: "kingbus-ctl archive status shows the reason.")
}
