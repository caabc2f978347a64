import Synchronization

/// Gets the credentials from their source, and renews them in time.
final class CredentialCache: Sendable {
    /// Credentials are renewed so long before they expire.
    static let earlySeconds = 15 * 60
    /// The least time between two renewals. A source may fail, or give the same credentials until shortly before their end.
    static let renewalSeconds = 30
    /// Credentials without an end are read again after so long, because their file may have changed.
    static let rereadSeconds = 5 * 60

    /// Times are in seconds since 1970.
    private struct Entry {
        var credentials: StoreCredentials
        var expiry: Int
        var renewal: Int
    }

    private let settings: AWSSettings
    private let entry = Mutex<Entry?>(nil)

    init(_ settings: AWSSettings) { self.settings = settings }

    /// - Parameter now: seconds since 1970.
    func credentials(at now: Int, run: CredentialRequests.Run, send: CredentialRequests.Send) throws(StoreError) -> StoreCredentials {
        // One thread renews, and the others go on with the old credentials.
        let (valid, isDue) = entry.withLock { entry -> (StoreCredentials?, Bool) in
            guard let known = entry, now < known.expiry else { return (nil, true) }
            if now >= known.renewal { entry?.renewal = now + Self.renewalSeconds }
            return (known.credentials, now >= known.renewal)
        }
        if let valid, !isDue { return valid }
        do {
            let (credentials, expiry) = try CredentialRequests.fetch(settings.credentialSource(), at: now, run: run, send: send)
            let renewal = expiry.map { max($0 - Self.earlySeconds, now + Self.renewalSeconds) } ?? now + Self.rereadSeconds
            entry.withLock { $0 = Entry(credentials: credentials, expiry: expiry ?? .max, renewal: renewal) }
            return credentials
        } catch {
            guard let valid else { throw error }
            return valid
        }
    }

    /// Call this if the store has refused the credentials.
    func forget(_ refused: StoreCredentials) { entry.withLock { if $0?.credentials == refused { $0 = nil } } }
}
