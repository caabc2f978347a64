import Common
import HTTPTypes
import Hummingbird
import NodeBase

extension ChangeOrigin {
    private static let maxUserBytes = 96

    init(_ request: Request, _ context: AdminContext) {
        self.init(request: "\(request.method.rawValue) \(request.uri.path)")
        address = context.address
        token = context.token
        user = request.headers[.from].map { TerminalText.escaped($0, upTo: Self.maxUserBytes) }
    }

    /// Carries out a change that comes from this request.
    func perform<Answer>(_ change: () async throws(AdminError) -> Answer) async throws(AdminError) -> Answer {
        let result: Result<Answer, AdminError> = await Self.$current.withValue(self) {
            do throws(AdminError) { return .success(try await change()) } catch { return .failure(error) }
        }
        return try result.get()
    }
}
