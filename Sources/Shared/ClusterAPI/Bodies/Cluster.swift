/// `GET /v1/cluster`, and the answer to a change of the name.
package struct ClusterAnswer: APIObject {
    @Field("The cluster's UUID.")
    package var id: String
    @Field("The cluster's name. Null if it has none.")
    package var name: String?

    package init() {}

    package init(id: String, name: String?) { (self.id, self.name) = (id, name) }

    /// The name, or else the UUID.
    package var shownName: String { name ?? id }
}

/// The body of `PUT /v1/cluster`.
package struct ClusterNaming: RequestParameters {
    @Field("The new name: letters, digits, - and _.")
    package var name: String

    package init() {}

    package init(name: String) { self.name = name }
}
