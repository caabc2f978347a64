import ClusterAPI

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
            .read(API.users, "The users of the MySQL port.", node.usersAnswer),
            .change(API.addUser, "Adds a user of the MySQL port.", body: node.addUser),
            .change(
                API.changePassword, "Changes a user's password. The old one can be kept for some time.",
                body: node.changePassword),
            .change(
                API.removeUserByBody, "Removes a user, and closes its connections.",
                body: { (removal: UserRemoval) async throws(AdminError) in try await node.removeUser(removal.name) }),
            .change(API.removeUser, "Removes a user, and closes its connections.", name: node.removeUser),
            .change(
                API.setDefinitions, "Sets whether the nodes forward a user's queries for table definitions to the upstream.",
                nameAndBody: node.setDefinitions),
        ]
    }
}
