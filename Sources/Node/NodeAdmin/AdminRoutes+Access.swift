import ClusterAPI

/// The TLS of the cluster's links, and the passwords that the cluster can change itself.
package protocol AccessBackend: Sendable {
    func setTLS(_ change: TLSChange) async throws(AdminError) -> TLSAnswer
    func comparePassword(_ question: PasswordQuestion) async throws(AdminError) -> PasswordAnswer
    func changeServerPassword(_ change: ServerPasswordChange) async throws(AdminError) -> RotationAnswer
    func changeReplicaPassword() async throws(AdminError) -> RotationAnswer
}

extension AdminRoutes {
    static func access(_ node: any AccessBackend) -> [AdminRoute] {
        [
            .json(API.token, "What the token of this request allows.") { (request) async throws(AdminError) in
                TokenAnswer(mayChange: request.mayChange)
            },
            .change(API.setTLS, "Sets the TLS that the links of the cluster must have at least.", body: node.setTLS),
            .change(API.comparePassword, "Compares a password with the present and the former ones.", body: node.comparePassword),
            .change(
                API.changeServerPassword, "Takes one step of a change of Kingbus's password at the MySQL servers.",
                body: node.changeServerPassword),
            .change(
                API.changeReplicaPassword, "Gives the registered servers a new password for their login at the nodes.",
                node.changeReplicaPassword),
        ]
    }
}
