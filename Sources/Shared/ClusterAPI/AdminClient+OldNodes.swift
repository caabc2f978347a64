import Common

/// The advice for a node that runs a release before 0.8.0. This release cannot rely on the routes and fields of such a node.
///
/// Most commands begin with the status, which names the release. Other requests fail at such a node in one of three ways: the route is
/// unknown, a parameter is refused, or a field of the response is missing. The client then asks the node for its release.
extension AdminClient {
    /// The first two numbers of the oldest release that the tools work with.
    private static let oldestRelease: [Int] = [0, 8]
    /// The longest time to wait for the release of a node. The command has failed already.
    private static let releaseTimeout: Duration = .seconds(2)

    /// The hint of the error for a response that cannot be decoded.
    static let decodingHint: String = "use the same Kingbus version as the node"

    /// The fields of the status that all releases send.
    struct NodeRelease: Decodable {
        let node: String
        let version: String
    }

    /// The error for a node before 0.8.0; nil for a newer one.
    static func refusal(of release: NodeRelease, at endpoint: String) -> ToolError? {
        let numbers = release.version.split(separator: ".").compactMap { Int($0) }
        guard !numbers.isEmpty, numbers.lexicographicallyPrecedes(oldestRelease) else { return nil }
        return ToolError(
            .failure, "\(endpoint): \(release.node) runs \(release.version), and this release works only with 0.8.0 or newer",
            hint: "Install 0.8.0 on this host and upgrade the nodes to it, or stop all nodes and start them with this release.",
            apiCode: .membersTooOld)
    }

    /// Replaces the error of a command with the advice, if a node before 0.8.0 has caused the error.
    package func addingUpgradeAdvice(to error: ToolError) async -> ToolError {
        guard error.has(.notFound, .badRequest) || error.hint == Self.decodingHint,
            let endpoint = endpoints.first(where: { error.message.contains("\($0): ") }),
            let status = try? await get(API.status.path, from: endpoint, within: Self.releaseTimeout),
            let release = try? JSON.decode(NodeRelease.self, from: status.body)
        else { return error }
        return Self.refusal(of: release, at: endpoint) ?? error
    }
}
