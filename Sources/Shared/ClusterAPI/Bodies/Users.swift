/// `GET /v1/users`, and the answer to every change of them.
package struct UsersAnswer: APIObject {
    @Field("The users of the MySQL port.")
    package var users: [UserStatus]
    @Field("Only after a user got definitions: why the upstream may not answer its questions, and what to do.", .newer)
    package var warning: String?
    @Field("Only if there is one: the user that the cluster has made for its registered MySQL servers.", .occasional)
    package var serverUser: UserStatus?
    /// Releases before 0.8.0 do not send it.
    @Field("Only if there are no users: whether this node refuses all readers. Otherwise it accepts any name and password.", .occasional)
    package var refusesReaders: Bool?

    package init() {}

    package init(users: [UserStatus]) { self.users = users }
}

/// A user of the MySQL port. Its password is never sent.
package struct UserStatus: APIObject {
    @Field("The user's name.")
    package var name: String
    @Field("The end of the time in which the password before the last change works: RFC 3339, UTC. Null if it does not work.")
    package var oldPasswordUntil: String?
    @Field("The number of readers that are connected as this user, at all nodes.")
    package var replicas: UInt64
    /// Releases before 0.5.0 do not send it.
    @Field("Whether nodes pass the user's questions about the definitions of tables to the upstream.", .newer)
    package var definitions: Bool?

    package init() {}

    package init(name: String, oldPasswordUntil: String?, replicas: UInt64) {
        self.name = name
        self.oldPasswordUntil = oldPasswordUntil
        self.replicas = replicas
    }
}

/// The body of `POST /v1/users`.
package struct UserAddition: RequestParameters, CustomStringConvertible {
    @Field("The user's name.")
    package var name: String
    @Field("The user's password.")
    package var password: String
    @Field("Whether nodes pass the user's questions about the definitions of tables to the upstream.")
    package var definitions: Bool?

    package init() {}

    package init(name: String, password: String) {
        self.name = name
        self.password = password
    }

    /// Without the password.
    package var description: String { "UserAddition(\(name))" }
}

/// The body of `PUT /v1/users`.
package struct PasswordChange: RequestParameters, CustomStringConvertible {
    @Field("The user's name.")
    package var name: String
    @Field("The new password.")
    package var password: String
    @Field("How long the old password still works: seconds, or a text like 1d. Without it, it stops working at once.")
    package var keepOld: AgeAmount?
    @Field("Whether all connections of the user are ended, at all nodes.")
    package var disconnect: Bool?

    package init() {}

    package init(name: String, password: String, keepOld: AgeAmount? = nil) {
        self.name = name
        self.password = password
        self.keepOld = keepOld
    }

    /// Without the password.
    package var description: String { "PasswordChange(\(name))" }
}

/// The body of `PUT /v1/users/{name}/definitions`.
package struct DefinitionsChange: RequestParameters {
    @Field("Whether the user gets the definitions of tables.")
    package var enabled: Bool

    package init() {}

    package init(enabled: Bool) { self.enabled = enabled }
}

/// The body of `DELETE /v1/users`.
package struct UserRemoval: RequestParameters {
    @Field("The user's name.")
    package var name: String

    package init() {}

    package init(name: String) { self.name = name }
}
