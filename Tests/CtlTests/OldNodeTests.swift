import Common
import Testing

@testable import ClusterAPI

/// What the tools report if a node runs a release before 0.8.0.
@Suite struct OldNodeTests {
    /// A node that knows only the status, and a list of servers without the required fields.
    private struct Node: NodeStandIn {
        let version: String

        func response(to method: String, _ url: String, body: [UInt8]?, send: () async throws -> NodeResponse) -> NodeResponse {
            let status = String(decoding: SampleStatus.json(), as: UTF8.self).replacing("0.8.0", with: version)
            let known = ["http://n1/v1/status": status, "http://n1/v1/servers": #"{"servers":[]}"#][url]
            let text = known ?? #"{"error":{"code":"not_found","message":"there is nothing at this path","hint":""}}"#
            return NodeResponse(status: known == nil ? 404 : 200, hasLeader: true, isEmpty: false, body: Array(text.utf8))
        }
    }

    /// The error of a request; nil if it succeeds.
    private func failure<Value: Decodable & Sendable>(of route: Route<NoParameters, Value>, at version: String) async -> ToolError? {
        await NodeStandIns.current.withValue(Node(version: version)) {
            do throws(ToolError) {
                _ = try await AdminClient.with(["http://n1"], tool: "test") { client async throws(ToolError) in try await client.call(route)
                }
                return nil
            } catch { return error }
        }
    }

    @Test(arguments: ["0.1.0", "0.7.0"])
    func `the status, a missing field and an unknown route all give the advice`(version: String) async {
        let errors = [
            await failure(of: API.status, at: version), await failure(of: API.servers, at: version),
            await failure(of: API.users, at: version),
        ]
        for error in errors {
            #expect(error?.message == "http://n1: n1 runs \(version), and this release works only with 0.8.0 or newer")
            #expect(error?.hint?.hasPrefix("Install 0.8.0 on this host") == true)
        }
    }

    @Test(arguments: ["0.8.0", "0.10.0", "1.0.0"])
    func `a newer node keeps its own errors`(version: String) async {
        #expect(await failure(of: API.status, at: version) == nil)
        #expect(await failure(of: API.servers, at: version)?.message.contains("cannot parse the response") == true)
        #expect(await failure(of: API.users, at: version)?.has(.notFound) == true)
    }
}
