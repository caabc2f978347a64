import Glibc
import Synchronization

/// What a store needs beside its URL.
package struct StoreOptions: Sendable {
    /// Nil finds them as AWS's own tools do. `auth=instance` in the URL wins over them, unless they were just read from a file.
    package var credentials: StoreCredentials?
    /// Whether an endpoint on another machine may use plain `http`.
    package var allowsPlainHTTP: Bool
    package var limits: StoreLimits
    /// Where the requests are counted. Several stores may share it.
    package var requests: StoreRequests
    /// The value of a variable of the environment.
    package var environment: @Sendable (String) -> String?

    package init(
        credentials: StoreCredentials? = nil, allowsPlainHTTP: Bool = false, limits: StoreLimits = StoreLimits(),
        requests: StoreRequests = StoreRequests(),
        environment: @escaping @Sendable (String) -> String? = { getenv($0).map { String(cString: $0) } }
    ) {
        self.credentials = credentials
        self.allowsPlainHTTP = allowsPlainHTTP
        self.limits = limits
        self.requests = requests
        self.environment = environment
    }
}

/// How long a call waits for a store.
package struct StoreLimits: Hashable, Sendable {
    /// A request fails if no byte has moved for so long.
    package var idleMilliseconds: UInt64
    /// A request with a temporary failure is sent again until its attempts and pauses have taken so long. With 0, there is one attempt.
    /// An attempt counts for at most ``idleMilliseconds``, so that a large request on a slow connection is repeated, too.
    package var retryMilliseconds: UInt64

    package init(idleMilliseconds: UInt64 = 20_000, retryMilliseconds: UInt64 = 30_000) {
        self.idleMilliseconds = idleMilliseconds
        self.retryMilliseconds = retryMilliseconds
    }
}

/// Counts requests, for metrics. Each attempt counts, and so does each part of an upload.
package final class StoreRequests: Sendable {
    package enum Kind: String, Hashable, Sendable, CaseIterable {
        case put, get, list, delete
    }

    package enum Outcome: String, Hashable, Sendable, CaseIterable {
        case ok
        case notFound = "not_found"
        case failed
    }

    private let counts = Mutex<[Kind: [Outcome: UInt64]]>([:])

    package init() {}

    package func count(_ kind: Kind, _ outcome: Outcome) -> UInt64 { counts.withLock { $0[kind]?[outcome] ?? 0 } }

    /// - Parameter error: nil if the request succeeded. A cancelled request is not counted.
    func record(_ kind: Kind, error: StoreError?) {
        guard error?.code != .cancelled else { return }
        let outcome: Outcome = error == nil ? .ok : error?.code == .notFound ? .notFound : .failed
        counts.withLock { $0[kind, default: [:]][outcome, default: 0] += 1 }
    }
}
