/// Why a call of an ``ObjectStore`` failed. The message is a phrase that names the place and the cause, and never contains a secret.
package struct StoreError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// The URL, a file that it names, or a variable of the environment is wrong.
        case invalidSetting
        /// No credentials were found, or they could not be read or fetched.
        case noCredentials
        /// The store does not know the access key, or the secret or the session token is wrong or has expired.
        case wrongCredentials
        /// The credentials, or the permissions of a file, do not allow the request.
        case denied
        /// The bucket or the folder does not exist.
        case noBucket
        case wrongRegion
        /// The clocks of this machine and the store differ too much.
        case wrongClock
        /// The object does not exist.
        case notFound
        /// The object is in a storage class such as GLACIER, and cannot be read until it is restored.
        case archivedClass
        /// The object was written again while it was read.
        case changed
        /// The object is larger than its reader or the store allows.
        case tooLarge
        /// The folder's disk is full, or a quota is reached.
        case full
        /// There is no connection, or no answer in time.
        case unreachable
        /// The store reports that it is overloaded or has a fault.
        case unavailable
        /// The answer is cut, or is not what S3 answers.
        case badAnswer
        /// The store refuses the request for another reason.
        case refused
        /// ``ObjectStore/cancel()`` was called.
        case cancelled
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    /// Whether the same call may succeed later although nobody changes anything.
    package var isTemporary: Bool { code == .unreachable || code == .unavailable || code == .badAnswer }

    package var description: String { message }

    static let cancelled = StoreError(.cancelled, "the request to the store was cancelled")
}
