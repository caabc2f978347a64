import HTTPTypes
import Hummingbird

/// Where a change of the cluster comes from: a request to the admin API.
struct ChangeOrigin: Codable, Hashable, Sendable {
    private static let maxRequestBytes = 200
    private static let maxUserBytes = 96

    /// The request whose change is being carried out; nil while the cluster changes something by itself.
    @TaskLocal static var current: ChangeOrigin?

    /// Method and path, as `PUT /v1/retention`.
    var request: String
    /// The client's IP address; nil if it is not known.
    var address: String?
    /// Nil if it is not known.
    var token: AdminTokens.Kind?
    /// The name of the person, from the header `From`. Kingbus does not verify it. Nil if the client has not sent the header.
    var user: String?
    /// The node that has received the request and passed it on to the leader; nil if the leader has received it.
    var node: String?

    init(request: String) { self.request = LineLogHandler.onOneLine(request, upTo: Self.maxRequestBytes) }

    init(_ request: Request, _ context: AdminContext) {
        self.init(request: "\(request.method.rawValue) \(request.uri.path)")
        address = context.address
        token = context.token
        user = request.headers[.from].map { LineLogHandler.onOneLine($0, upTo: Self.maxUserBytes) }
    }

    /// Carries out a change that comes from this request.
    func perform<Answer>(_ change: () async throws(AdminError) -> Answer) async throws(AdminError) -> Answer {
        let result: Result<Answer, AdminError> = await Self.$current.withValue(self) {
            do throws(AdminError) { return .success(try await change()) } catch { return .failure(error) }
        }
        return try result.get()
    }
}
