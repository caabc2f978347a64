/// The reason why a connection to another node was not accepted, or why a request has no answer.
package struct PeerError: Error, Hashable, Sendable, CustomStringConvertible {
    package struct Code: RawRepresentable, Hashable, Sendable {
        package var rawValue: String

        package init(rawValue: String) { self.rawValue = rawValue }

        /// The node cannot be reached, or the connection broke.
        package static let unreachable = Code(rawValue: "unreachable")
        /// There was no answer in time.
        package static let timeout = Code(rawValue: "timeout")
        /// The other side is not a Kingbus node, or sends wrong bytes.
        package static let foreign = Code(rawValue: "foreign")
        /// The request or its answer is too large, or too many requests are open.
        package static let overload = Code(rawValue: "overload")

        // Reasons for which nodes refuse each other.
        static let version = Code(rawValue: "version")
        /// The other node runs a release that does not support ``FeatureLevel/oldestWritten``.
        package static let oldRelease: Code = Code(rawValue: "old_release")
        package static let clusterExists = Code(rawValue: "cluster_exists")
        package static let wait = Code(rawValue: "wait")
        static let otherCluster = Code(rawValue: "other_cluster")
        static let otherMember = Code(rawValue: "other_member")
        package static let notFounded = Code(rawValue: "not_founded")
        /// The data directory is older than what the node has reported before.
        package static let olderCopy = Code(rawValue: "older_copy")
        /// The node does not have the closed segment that was asked for, or its file is damaged.
        package static let noSegment = Code(rawValue: "no_segment")
        /// The cluster has purged the segment that was asked for.
        package static let purged = Code(rawValue: "purged")
    }

    package var code: Code
    /// A sentence for the user, without a full stop.
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package var description: String { message }
}
