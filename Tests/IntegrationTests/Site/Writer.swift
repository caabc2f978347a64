/// How one client writes. It sends each transaction in a new session.
struct Writer: Sendable {
    enum Target: Equatable {
        case server(String)
        /// The server that the nodes report as the primary.
        case primary
        /// The port of a load balancer on the machine of the clients.
        case balancer(Int)
    }

    /// Clients without a pause take all processor time that they can get, also from the other suites.
    static let usualPause = Duration.milliseconds(isLongRun ? 0 : 100)

    var target: Target
    /// The network from which it connects; nil for that of the site's clients.
    var space: NetworkNamespace?
    /// One without a password.
    var user = "root"
    /// How long it waits for an answer.
    var timeout = Duration.seconds(120)
    /// Between two transactions.
    var pause = Duration.zero
    /// After an error; nil for the usual pause, and at least 50 ms.
    var retryPause: Duration?
    /// Whether the test expects an error. Any other error is recorded as an issue, and ends this client.
    var expects: @Sendable (any Error) -> Bool = { _ in false }
    /// The statements of the transaction with this number. The numbers begin with 1, and no two transactions have the same one.
    var transaction: @Sendable (Int) -> String
}
