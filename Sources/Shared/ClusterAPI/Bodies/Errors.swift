/// The answer to every request that fails.
package struct ErrorAnswer: APIObject {
    package struct Reason: APIObject {
        @Field("A machine-readable code. It does not change between releases.")
        package var code: String
        @Field("What is wrong, and where.")
        package var message: String
        @Field("What to do. Empty if the message is sufficient.")
        package var hint: String

        package init() {}
    }

    @Field("Why the request failed.")
    package var error: Reason

    package init() {}

    package init(code: String, message: String, hint: String) {
        var reason = Reason()
        (reason.code, reason.message, reason.hint) = (code, message, hint)
        error = reason
    }
}
