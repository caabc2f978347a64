import CLibcrypto

/// Passwords, and bytes that are derived from them. They must not stay in memory after their use, and must not appear in any text.
///
/// The memory is overwritten when the last reference to it is released. A printed secret is only the text `<secret>`.
public final class SecretBytes: Sendable {
    private nonisolated(unsafe) let storage: UnsafeMutableRawBufferPointer
    /// Number of bytes.
    public let count: Int

    /// Copies `bytes`. The caller has to overwrite its own copy.
    public convenience init(_ bytes: some Collection<UInt8>) {
        self.init(count: bytes.count) { _ = $0.initializeMemory(as: UInt8.self, from: bytes) }
    }

    /// Copies the bytes of `span`.
    public convenience init(_ span: RawSpan) {
        self.init(count: span.byteCount) { target in span.withUnsafeBytes { target.copyMemory(from: $0) } }
    }

    /// - Parameters:
    ///   - count: number of bytes.
    ///   - initialize: writes the bytes. They are zero before.
    public init(count: Int, initializingWith initialize: (UnsafeMutableRawBufferPointer) -> Void) {
        // One byte more, so that an empty secret also has an address for C functions.
        storage = .allocate(byteCount: count + 1, alignment: 16)
        storage.initializeMemory(as: UInt8.self, repeating: 0)
        self.count = count
        initialize(UnsafeMutableRawBufferPointer(rebasing: storage[0..<count]))
    }

    deinit {
        OPENSSL_cleanse(storage.baseAddress, storage.count)
        storage.deallocate()
    }

    public var isEmpty: Bool { count == 0 }

    /// Calls `body` with the bytes. They are valid only during the call.
    public func withBytes<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        body(UnsafeRawBufferPointer(rebasing: storage[0..<count]))
    }

    /// A copy of the first `count` bytes.
    package func prefix(_ count: Int) -> SecretBytes {
        SecretBytes(count: count) { target in withBytes { target.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[0..<count])) } }
    }
}

extension SecretBytes: Equatable {
    /// The comparison takes the same time for all secrets of the same length, so that the time does not show how many bytes are equal.
    public static func == (left: SecretBytes, right: SecretBytes) -> Bool {
        guard left.count == right.count else { return false }
        return left.withBytes { a in right.withBytes { b in CRYPTO_memcmp(a.baseAddress, b.baseAddress, a.count) == 0 } }
    }
}

extension SecretBytes: CustomStringConvertible, CustomReflectable {
    public var description: String { "<secret>" }
    public var customMirror: Mirror { Mirror(self, children: []) }
}
