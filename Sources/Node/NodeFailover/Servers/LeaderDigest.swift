import MySQLClient
import NIOCore

/// What the leader has reported about one server: the ``ObservedServer/digest`` of its last answer. It is a value without a clock.
///
/// While that equals the digest of a follower's own facts, the follower asks only brief questions. It takes no fact from the leader. If the two
/// differ, or the leader reports none, the follower asks for everything.
/// So it sees each change one report after the leader. If the leader's question hangs, the follower asks for itself within three seconds.
struct LeaderDigest {
    /// The leader reports no digest of an older answer, or after an older login. Some facts are only asked for at a login.
    private static let maxAges = (answer: TimeAmount.milliseconds(1500), login: TimeAmount.seconds(6))
    /// The members report once a second. After this time, the next report is late.
    private static let maxAge = TimeAmount.milliseconds(1500)

    /// The digest of this node's facts; nil if it has no connection to the server.
    var own: UInt32?
    private var reported: (digest: UInt32, at: NIODeadline)?
    /// Whether the leader's digest has changed, and this node has not asked the server since.
    private var isUnchecked = false
    /// When this node last asked for everything over a new connection; nil if a brief login has followed.
    private var wholeLoginAt: NIODeadline?
    private var wasLoginBrief = false

    /// The digest of some facts. The old names of variables are left out, because their values are not asked for again.
    static func of(_ facts: ObservedServer) -> UInt32 {
        var distinct = facts
        for name in facts.variables.keys {
            if case let old = ReplicationWords.oldName(of: name), old != name { distinct.variables[old] = nil }
        }
        return distinct.digest
    }

    mutating func loggedIn(_ scope: ObservedServer.Scope, at time: NIODeadline) {
        (wholeLoginAt, wasLoginBrief) = (scope == .all ? time : nil, scope == .brief)
    }

    /// What this node reports while it leads: ``own``, if it has read all of these facts just now.
    func toReport(answeredAt: NIODeadline, at now: NIODeadline) -> UInt32? {
        guard let wholeLoginAt, now - wholeLoginAt < Self.maxAges.login, now - answeredAt < Self.maxAges.answer else { return nil }
        return own
    }

    /// - Parameter digest: nil if the leader has no recent answer.
    /// - Returns: whether the leader has seen a change that this node has not. The server must then be asked at once.
    mutating func take(_ digest: UInt32?, at now: NIODeadline) -> Bool {
        let isNews = digest != nil && own != nil && digest != own && digest != reported?.digest
        reported = digest.map { ($0, now) }
        isUnchecked = isUnchecked || isNews
        return isNews
    }

    /// Whether brief questions are enough.
    func isConfirmed(at now: NIODeadline) -> Bool { reported.map { $0.digest == own && now - $0.at < Self.maxAge } ?? false }

    /// Call this after all questions over the open connection.
    ///
    /// - Returns: whether a login must follow, because they have not shown the leader's change, or the last login has relied on the leader. It
    ///   is true once for each cause.
    mutating func needsLogin() -> Bool {
        defer { (isUnchecked, wasLoginBrief) = (false, false) }
        return wasLoginBrief || isUnchecked && reported?.digest != own
    }
}
