import Foundation

/// The error with which a node answers a request.
struct RefusedRequest: Decodable, Sendable {
    let code: String
    let message: String
    let hint: String
}

extension NodeProcess {
    /// Asks the node for a change that it must refuse.
    ///
    /// - Parameter body: JSON.
    /// - Throws: `CommandFailed` if it does not refuse it.
    func refusal(_ method: String, _ path: String, _ body: String = "{}") async throws -> RefusedRequest {
        struct Answer: Decodable { var error: RefusedRequest }
        let answer = try await request(method, path, body).body
        guard let error = try? JSONDecoder().decode(Answer.self, from: answer).error else {
            throw CommandFailed(
                description: "\(method) \(path) \(body) is not refused, but answered: \(String(decoding: answer, as: UTF8.self))")
        }
        return error
    }
}
