import CLibcrypto
import Common
import Synchronization

/// The key pair of a server. Clients without TLS encrypt their passwords with its public key.
public final class RSAKeyPair: Sendable {
    /// The same length as that of MySQL's own keys.
    public static let keyBits: CInt = 2048

    private nonisolated(unsafe) let key: OpaquePointer
    /// The public key in PEM, as it is sent to clients.
    public let publicKeyPEM: [UInt8]
    /// The length of everything that the public key encrypts, in bytes.
    public let ciphertextByteCount: Int

    /// Makes a new pair, which takes some tenths of a second of CPU time.
    ///
    /// - Throws: ``CryptoError`` if libcrypto cannot make a pair.
    public init() throws(CryptoError) {
        let operation = "generate an RSA key pair"
        guard let context = EVP_PKEY_CTX_new_id(EVP_PKEY_RSA, nil) else { throw CryptoError(operation) }
        defer { EVP_PKEY_CTX_free(context) }
        var made: OpaquePointer?
        guard EVP_PKEY_keygen_init(context) > 0, EVP_PKEY_CTX_set_rsa_keygen_bits(context, Self.keyBits) > 0,
            EVP_PKEY_keygen(context, &made) > 0, let made
        else { throw CryptoError(operation) }
        guard let pem = Self.pem(of: made) else {
            EVP_PKEY_free(made)
            throw CryptoError(operation)
        }
        key = made
        publicKeyPEM = pem
        ciphertextByteCount = Int(EVP_PKEY_get_size(made))
    }

    deinit { EVP_PKEY_free(key) }

    private static func pem(of key: OpaquePointer) -> [UInt8]? {
        guard let bio = BIO_new(BIO_s_mem()) else { return nil }
        defer { BIO_free(bio) }
        guard PEM_write_bio_PUBKEY(bio, key) == 1 else { return nil }
        var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(bio))
        let count = BIO_read(bio, &bytes, CInt(clamping: bytes.count))
        return count == bytes.count ? bytes : nil
    }

    /// Decrypts a password that ``RSAPublicKey/encrypt(_:nonce:)`` has encrypted. Returns nil for all other bytes.
    public func decrypt(_ ciphertext: RawSpan, nonce: Nonce) -> SecretBytes? {
        guard ciphertext.byteCount == ciphertextByteCount, let context = EVP_PKEY_CTX_new(key, nil) else { return nil }
        defer {
            EVP_PKEY_CTX_free(context)
            ERR_clear_error()
        }
        guard EVP_PKEY_decrypt_init(context) > 0, EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) > 0 else { return nil }
        var count = ciphertextByteCount
        var succeeded = false
        let plain = SecretBytes(count: ciphertextByteCount) { output in
            ciphertext.withUnsafeBytes { input in
                let source = input.bindMemory(to: UInt8.self).baseAddress
                let target = output.bindMemory(to: UInt8.self).baseAddress
                succeeded = EVP_PKEY_decrypt(context, target, &count, source, input.count) > 0
            }
        }
        guard succeeded, count <= plain.count else { return nil }
        return plain.prefix(count).mixed(with: nonce).withoutTerminator()
    }
}

/// The key pair of a server, made when the first client needs it and kept as long as the process.
///
/// Making it takes some tenths of a second of CPU time, and most servers never need it. A client asks for the key only if it does not use
/// TLS and the server cannot check its scramble.
public final class ServerKeyPair: Sendable {
    private let made: Mutex<RSAKeyPair?>

    /// - Parameter pair: a pair that exists already; nil makes one when it is needed.
    public init(_ pair: RSAKeyPair? = nil) { made = Mutex(pair) }

    /// The pair. If one thread is making it, other callers wait.
    ///
    /// - Throws: ``CryptoError`` if libcrypto cannot make one; the next call tries again.
    public func pair() throws(CryptoError) -> RSAKeyPair {
        try made.withLock { (made) throws(CryptoError) in
            if let made { return made }
            let pair = try RSAKeyPair()
            made = pair
            return pair
        }
    }
}
