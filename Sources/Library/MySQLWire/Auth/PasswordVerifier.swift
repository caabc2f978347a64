import Common

/// A hash of a hash of a user's password. It can check every login at once, but cannot be used to log in elsewhere.
///
/// SHA1(SHA1(password)) checks mysql_native_password, and SHA256(SHA256(password)) checks caching_sha2_password. The client sends the single
/// hash, XORed with a value that the server can compute. Its hash must be the stored one. So the server needs no cache of earlier logins.
public struct PasswordVerifier: Equatable, Sendable {
    private let native: SecretBytes
    private let cachingSHA2: SecretBytes
    private var acceptsAll = false

    /// The verifier of `password`, which may be empty.
    public init(_ password: SecretBytes) {
        native = Self.twice(password, .nativePassword)
        cachingSHA2 = Self.twice(password, .cachingSHA2)
    }

    /// Accepts every password, also an empty one, for a server without users.
    public static let acceptingAll: PasswordVerifier = {
        var verifier = empty
        verifier.acceptsAll = true
        return verifier
    }()

    /// - Parameter bytes: the result of ``encoded()``.
    /// - Throws: ``CodecError`` if there are too few or too many bytes.
    public init(decoding bytes: RawSpan) throws(CodecError) {
        var reader = ByteReader(bytes)
        native = SecretBytes(try reader.bytes(AuthPlugin.nativePassword.digestByteCount))
        cachingSHA2 = SecretBytes(try reader.bytes(AuthPlugin.cachingSHA2.digestByteCount))
        guard reader.isAtEnd else {
            throw CodecError(.invalid, at: reader.offset, "\(reader.remaining) unexpected bytes after a password verifier")
        }
    }

    /// Both hashes, together 52 bytes. Encrypt them, like a password file.
    public func encoded() -> SecretBytes {
        SecretBytes(count: native.count + cachingSHA2.count) { target in
            native.withBytes { target.copyMemory(from: $0) }
            cachingSHA2.withBytes { UnsafeMutableRawBufferPointer(rebasing: target[native.count...]).copyMemory(from: $0) }
        }
    }

    /// Whether a client can log in without a password.
    public var isEmptyPassword: Bool { acceptsAll || self == Self.empty }

    private static let empty = PasswordVerifier(SecretBytes([]))

    /// Whether `plugin` makes `scramble` from this password and `nonce`.
    public func accepts(scramble: RawSpan, plugin: AuthPlugin, nonce: Nonce) -> Bool {
        if acceptsAll { return true }
        return switch plugin {
        case .nativePassword: plugin.verify(scramble, nonce: nonce, twice: native)
        case .cachingSHA2: plugin.verify(scramble, nonce: nonce, twice: cachingSHA2)
        }
    }

    /// Whether this is the password.
    public func accepts(password: SecretBytes) -> Bool {
        acceptsAll || Self.twice(password, .cachingSHA2) == cachingSHA2
    }

    private static func twice(_ password: SecretBytes, _ plugin: AuthPlugin) -> SecretBytes {
        plugin.digest(plugin.digest(password))
    }
}
