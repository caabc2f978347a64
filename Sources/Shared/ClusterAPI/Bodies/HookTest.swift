/// The body of `POST /v1/failover/hook`.
package struct HookTestRequest: RequestParameters {
    @Field("A random ID for this test. A request with the same ID polls for the result, and does not run the hook again.")
    package var id: WholeNumber

    package init() {}

    package init(id: UInt64) { self.id = WholeNumber(id) }
}

/// The answer to `POST /v1/failover/hook`.
package struct HookTestAnswer: APIObject {
    @Field("The node that handles the request and runs its hook.")
    package var node: String
    @Field("If true, there is no result yet. Repeat the request.")
    package var running: Bool
    @Field("Why the hook failed, or a message that the node has no hook. Otherwise null.")
    package var failure: String?
    @Field("The last lines of the hook's output.")
    package var output: [String]
    @Field("The node's --failover-hook-timeout. Null if it has no hook.")
    package var timeoutSeconds: UInt64?
    @Field("Whether the node runs with --failover-hook-required.")
    package var required: Bool

    package init() {}

    package init(
        node: String, running: Bool = false, failure: String? = nil, output: [String] = [], timeoutSeconds: UInt64?, required: Bool
    ) {
        self.node = node
        self.running = running
        self.failure = failure
        self.output = output
        self.timeoutSeconds = timeoutSeconds
        self.required = required
    }
}
