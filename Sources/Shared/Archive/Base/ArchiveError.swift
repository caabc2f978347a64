import Common
import LogStore
import ObjectStore

/// Why an object of the archive could not be read or written.
package struct ArchiveError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// The object does not exist, or is in a storage class that cannot be read.
        case missing
        /// The object is not what its name says.
        case damaged
        /// None of the keys decrypts the object.
        case noKey
        /// A newer version wrote the object.
        case newerFormat
        /// There are several timelines or segments, and nothing shows which one is meant.
        case ambiguous
        /// The object was written again while it was read. It can be opened again.
        case changed
        /// The store does not answer, or is overloaded.
        case temporary
        /// The store refuses the request until a person changes something, such as the credentials.
        case refused
        case cancelled
        /// The node's own segment file is damaged, or cannot be read.
        case local
    }

    package let code: Code
    /// The object's URL, or the path of a local file.
    package let object: String
    /// What happened, as a phrase without a full stop.
    package let reason: String
    /// The store's own error, if it reported one.
    package private(set) var storeError: StoreError?
    /// The error of the local file, if the code is `local`.
    package private(set) var localError: LogError?

    package init(_ code: Code, _ object: String, _ reason: String) {
        self.code = code
        self.object = object
        self.reason = reason
    }

    package init(_ error: StoreError, _ object: String) {
        let code: Code =
            switch error.code {
            case .notFound, .archivedClass: .missing
            case .tooLarge: .damaged
            case .changed: .changed
            case .cancelled: .cancelled
            default: error.isTemporary ? .temporary : .refused
            }
        self.init(code, object, error.message)
        storeError = error
    }

    /// The cause of an error that the readers of `LogStore` have thrown for a segment in the archive.
    package init(reading error: LogError) {
        let place = error.offset.map { " (at byte \($0) of the segment)" } ?? ""
        self = error.cause as? ArchiveError ?? Self(error.code == .unsupported ? .newerFormat : .damaged, error.file, error.reason + place)
    }

    init(local error: LogError) {
        self.init(.local, error.file, error.description)
        localError = error
    }

    init(_ error: CodecError, _ object: String) {
        self = error.code == .unsupported ? .newerFormat(object, error.reason) : Self(.damaged, object, error.reason)
    }

    static func newerFormat(_ object: String, _ what: String) -> ArchiveError {
        ArchiveError(.newerFormat, object, "\(what); a newer version of Kingbus is required")
    }

    /// Whether the store works, and this object cannot be used.
    package var isDamage: Bool { [.missing, .damaged, .noKey, .newerFormat, .ambiguous].contains(code) }

    /// The error as a `File` throws it. ``init(reading:)`` turns it back.
    package var logError: LogError {
        var error = LogError(code == .newerFormat ? .unsupported : isDamage ? .corruption : .io, file: object, reason)
        error.cause = self
        return localError ?? error
    }

    /// The errors of the store and of the local file name their places themselves.
    package var description: String { storeError != nil || localError != nil ? reason : "\(object): \(reason)" }
}
