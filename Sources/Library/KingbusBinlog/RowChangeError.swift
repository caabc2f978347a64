import Common

/// Why a ``RowChangeReader`` cannot return all changes.
public struct RowChangeError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kind of an error. Later releases may add kinds.
    public struct Code: Hashable, Sendable, CustomStringConvertible {
        public let description: String

        /// A file cannot be opened or read. The reading ends.
        public static let unreadable = Code(description: "unreadable")
        /// A checksum is wrong, the bytes are not a binlog, or a compressed file is not complete. The reading ends.
        public static let damaged = Code(description: "damaged")
        /// A file is encrypted, is compressed by another program than gzip or zstd, or has events that cannot be decoded. The reading ends.
        public static let unsupported = Code(description: "unsupported")
        /// A part of a transaction, or a file between two paths, is missing. The reading can continue with the next transaction.
        public static let incomplete = Code(description: "incomplete")
        /// The binlog does not show which rows a transaction has changed. The reading can continue with the next transaction.
        public static let unknownRows = Code(description: "unknownRows")
    }

    public let code: Code
    /// The file, as the caller has named it.
    public let path: String
    /// The byte of the file at which the event begins. In a compressed file, it counts the decompressed bytes.
    public let offset: UInt64
    /// What is wrong, as a phrase for people. Its words may change.
    public let reason: String

    public var description: String { "\(path) at byte \(offset): \(reason)" }

    /// Whether the reading can continue.
    var isOfOneTransaction: Bool { code == .incomplete || code == .unknownRows }
}

extension RowChangeError {
    /// The error of a reader of files.
    init(_ error: ToolError, path: String, offset: UInt64) {
        self.init(code: error.code == .damaged ? .damaged : .unreadable, path: path, offset: offset, reason: error.reason)
    }
}
