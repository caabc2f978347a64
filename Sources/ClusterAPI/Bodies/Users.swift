/// `GET /v1/users`, and the answer to every change of them.
package struct UsersAnswer: Codable, Hashable, Sendable {
    package var users: [UserStatus]
    /// After a user got definitions: why the upstream may not answer its questions. Nil if nothing is missing, and in other answers.
    package var warning: String?

    package init(users: [UserStatus]) { self.users = users }
}

/// A user of the MySQL port. Its password is never sent.
package struct UserStatus: Codable, Hashable, Sendable {
    package var name: String
    /// The time from which the password before the last change no longer works: RFC 3339, UTC. Nil if only the newest password works.
    @Nullable package var oldPasswordUntil: String?
    /// The number of replicas and other readers that are connected as this user, at all nodes.
    package var replicas: UInt64
    /// Whether it may ask for the definitions of tables. Releases before 0.5.0 do not send it.
    package var definitions: Bool?

    package init(name: String, oldPasswordUntil: String?, replicas: UInt64) {
        self.name = name
        self.oldPasswordUntil = oldPasswordUntil
        self.replicas = replicas
    }

    enum CodingKeys: String, CodingKey {
        case name
        case oldPasswordUntil = "old_password_until"
        case replicas, definitions
    }
}

/// The body of `POST /v1/users`.
package struct UserAddition: RequestParameters, CustomStringConvertible {
    package var name: String
    package var password: String
    /// Whether it may ask for the definitions of tables. If it is nil, a new user may not, and an existing one does not change.
    package var definitions: Bool?

    package init(name: String, password: String) {
        self.name = name
        self.password = password
    }

    package enum CodingKeys: CodingKey, CaseIterable { case name, password, definitions }

    /// Without the password.
    package var description: String { "UserAddition(\(name))" }
}

/// The body of `PUT /v1/users`.
package struct PasswordChange: RequestParameters, CustomStringConvertible {
    package var name: String
    /// The new password.
    package var password: String
    /// How long the old password still works, in seconds or as a text like `1d`. Nil if it stops working at once.
    package var keepOld: AgeAmount?

    package init(name: String, password: String, keepOld: AgeAmount? = nil) {
        self.name = name
        self.password = password
        self.keepOld = keepOld
    }

    package enum CodingKeys: String, CodingKey, CaseIterable {
        case name, password
        case keepOld = "keep_old"
    }

    /// Without the password.
    package var description: String { "PasswordChange(\(name))" }
}

/// The body of `PUT /v1/users/{name}/definitions`.
package struct DefinitionsChange: RequestParameters {
    package var enabled: Bool

    package init(enabled: Bool) { self.enabled = enabled }

    package enum CodingKeys: CodingKey, CaseIterable { case enabled }
}

/// The body of `DELETE /v1/users`.
package struct UserRemoval: RequestParameters {
    package var name: String

    package init(name: String) { self.name = name }

    package enum CodingKeys: CodingKey, CaseIterable { case name }
}
