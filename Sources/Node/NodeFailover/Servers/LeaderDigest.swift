import MySQLClient
import NIOCore

/// Lets a follower poll a server with fewer queries. The leader reports a hash of the server's rarely changing facts, the
/// ``ObservedServer/digest``, and the follower's ``ServerPoller`` compares it with the hash of its own facts.
///
/// While the two digests are equal, the follower's polls are brief. If they differ, or the leader reports none, the follower queries
/// everything; it never copies a fact from the leader. So the follower sees each change one report after the leader. If the leader's query
/// hangs, the follower returns to complete polls within three seconds.
struct LeaderDigest {
    /// The leader reports no digest if its last response or its last complete login is older than this. Only a login reads some facts.
    private static let maxAges = (response: TimeAmount.milliseconds(1500), login: TimeAmount.seconds(6))
    /// How long a reported digest is valid. The members report once a second, so after this time the next report is late.
    private static let maxAge = TimeAmount.milliseconds(1500)

    /// The digest of this node's facts; nil if it has no connection to the server.
    var own: UInt32?
    private var reported: (digest: UInt32, at: NIODeadline)?
    /// Whether the leader's digest has changed, and this node has not polled the server since.
    private var isUnchecked = false
    /// When this node last queried everything over a new connection; nil if a brief login has followed.
    private var completeLoginAt: NIODeadline?
    private var wasLoginBrief = false

    /// The digest of some facts. The old names of variables are left out, because polls do not refresh their values.
    static func of(_ facts: ObservedServer) -> UInt32 {
        var distinct = facts
        for name in facts.variables.keys {
            if case let old = ReplicationWords.oldName(of: name), old != name { distinct.variables[old] = nil }
        }
        return distinct.digest
    }

    mutating func recordLogin(_ scope: ObservedServer.Scope, at time: NIODeadline) {
        completeLoginAt = scope == .all ? time : nil
        wasLoginBrief = scope == .brief
    }

    /// The digest that this node reports as the leader: ``own``, if all its facts were read recently.
    func toReport(respondedAt: NIODeadline, at now: NIODeadline) -> UInt32? {
        guard let completeLoginAt, now - completeLoginAt < Self.maxAges.login, now - respondedAt < Self.maxAges.response else { return nil }
        return own
    }

    /// Records the digest from a report of the leader, which is nil if the leader has no recent response.
    /// - Returns: whether the leader has seen a change that this node has not. The server must then be polled at once.
    mutating func record(_ digest: UInt32?, at now: NIODeadline) -> Bool {
        let isNews = digest != nil && own != nil && digest != own && digest != reported?.digest
        reported = digest.map { ($0, now) }
        isUnchecked = isUnchecked || isNews
        return isNews
    }

    /// Whether the leader has recently reported the same digest, so that brief polls are enough.
    func isConfirmed(at now: NIODeadline) -> Bool { reported.map { $0.digest == own && now - $0.at < Self.maxAge } ?? false }

    /// Whether a login must follow a complete poll over the open connection: either the poll did not find the change that the leader has
    /// seen, or the last login was brief. It is true once for each cause.
    mutating func needsLogin() -> Bool {
        let hasMissedChange = exchange(&isUnchecked, with: false) && reported?.digest != own
        return exchange(&wasLoginBrief, with: false) || hasMissedChange
    }
}
