import Common
import LogFormat

/// The identity of a node in a cluster: its name and its data directory.
package struct PeerIdentity: Sendable, Hashable {
    var name: String
    var incarnation: UInt64

    package init(name: String, incarnation: UInt64) {
        self.name = name
        self.incarnation = incarnation
    }
}

/// How a node introduces itself to another.
package struct PeerHello: Sendable, Hashable {
    /// The version of the peer protocol. Nodes with different versions refuse each other.
    static let currentVersion: UInt16 = 2

    var version: UInt16 = PeerHello.currentVersion
    /// Nil if this node's log is empty.
    package var clusterID: SourceID?
    package var name: String
    package var incarnation: UInt64
    /// The member that must be at this address; nil for any node.
    var expected: PeerIdentity?
    /// The value of `--initial-cluster` as `n1=host:port,…`; empty if there is none.
    package var initialCluster: String
    /// Addresses as `host:port`, at which others reach this node.
    package var peer: String
    package var mysql: String
    package var admin: String
    /// The segment size in this node's options.
    var segmentSize: UInt64
    var run = PeerRun()
    /// Whether the connection is used to look at the other node or to get a file of its log, and not for messages.
    var isProbe = false
    /// What the node can read of a cluster's log. Only the hello in an answer has it, and only from release 0.4.0 on.
    package var supportedLevel = FeatureLevel.one
    /// The size to which the log could grow on the node's disk when it started. Only known from an answer of release 0.9.0 or newer.
    package var logRoomBytes: UInt64?
    /// See ``GenerationWatch/current``. Only known from an answer of release 0.9.0 or newer, because 0.8.0 refuses a longer hello.
    var generation: Generation = .first

    var identity: PeerIdentity { PeerIdentity(name: name, incarnation: incarnation) }

    /// For the hello in an answer: why this node cannot share a cluster with the sender; nil if it can.
    ///
    /// - Parameter hasOldLog: whether the old release can still read this node's log. If not, only an upgrade of the sender helps.
    func releaseRefusal(hasOldLog: Bool) -> PeerError? {
        guard supportedLevel < .oldestWritten else { return nil }
        let oldest = FeatureLevel.oldestWritten.release
        let remedy =
            hasOldLog
            ? "Install \(oldest) on this host and upgrade the others to it, or stop all nodes and start them with this release"
            : "Upgrade \(name)"
        return PeerError(
            .oldRelease, "\(name) runs 0.7.0 or older, and this release can share a cluster only with \(oldest) or newer. \(remedy)")
    }
}
