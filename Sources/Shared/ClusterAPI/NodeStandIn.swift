/// Answers the requests of an ``AdminClient`` in the place of a node. With it, a test records the answers of a real node, replays them, or
/// interrupts a job after any request.
protocol NodeStandIn: Sendable {
    /// - Parameter send: sends the request to the real node.
    /// - Throws: if no answer comes.
    func response(to method: String, _ url: String, body: [UInt8]?, send: () async throws -> NodeResponse) async throws -> NodeResponse
}

/// The place where each request looks for a stand-in.
enum NodeStandIns {
    /// Nil except in tests.
    static let current = TaskLocal<(any NodeStandIn)?>(wrappedValue: nil)
}

/// What a node has sent, also if it refuses the request.
struct NodeResponse: Sendable {
    var status: Int
    /// See ``AdminClient/noLeaderHeader``.
    var hasLeader: Bool
    /// See ``AdminClient/emptyHeader``.
    var isEmpty: Bool
    var body: [UInt8]
}
