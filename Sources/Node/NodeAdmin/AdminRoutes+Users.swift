import ClusterAPI
import HTTPTypes

/// Users of the MySQL port.
package protocol UsersBackend: Sendable {
    func usersAnswer() async -> UsersAnswer
    func addUser(_ addition: UserAddition) async throws(AdminError) -> UsersAnswer
    func changePassword(_ change: PasswordChange) async throws(AdminError) -> UsersAnswer
    func setDefinitions(of name: String, _ change: DefinitionsChange) async throws(AdminError) -> UsersAnswer
    func removeUser(_ name: String) async throws(AdminError) -> UsersAnswer
}

extension AdminRoutes {
    static func users(_ node: any UsersBackend) -> [AdminRoute] {
        [
            .read("/v1/users", "The users of the MySQL port.", node.usersAnswer),
            .change(.post, "/v1/users", "Adds a user of the MySQL port.", body: node.addUser),
            .change(
                .put, "/v1/users", "Changes a user's password. The old one can be kept for some time. Connections stay open.",
                body: node.changePassword),
            .change(
                .delete, "/v1/users", "Removes a user. Its connections stay open.",
                body: { (removal: UserRemoval) async throws(AdminError) in try await node.removeUser(removal.name) }),
            .change(.delete, "/v1/users/{name}", "Removes a user. Its connections stay open.", name: node.removeUser),
            AdminRoute(
                method: .put, path: "/v1/users/{name}/definitions",
                summary: "Decides whether nodes pass a user's questions about the definitions of tables to the upstream.",
                body: DefinitionsChange.self, answer: .json(UsersAnswer.self)
            ) { (request) async throws(AdminError) in
                let change = try JSONBody.decode(DefinitionsChange.self, from: request.body)
                return try .json(try await node.setDefinitions(of: request["name"], change))
            },
        ]
    }
}
