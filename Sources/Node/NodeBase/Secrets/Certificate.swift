import CLibcrypto

/// An X.509 certificate with its private key, both as PEM.
///
///     let authority = try Certificate(name: "shop", extensions: Certificate.authorityExtensions)
///     let node = try Certificate(name: "kb1", extensions: ["subjectAltName": "DNS:kb1"], issuer: authority)
package struct Certificate: Sendable {
    /// Those of a certificate that signs others.
    package static let authorityExtensions: KeyValuePairs<String, String> = [
        "basicConstraints": "critical,CA:TRUE", "keyUsage": "critical,keyCertSign,cRLSign", "subjectKeyIdentifier": "hash",
    ]
    private static let validSeconds = 10 * 365 * 86_400
    /// `MBSTRING_ASC` of `openssl/asn1.h`, a macro that Swift does not import.
    private static let asciiString: Int32 = 0x1000 | 1

    package let pem: String
    package let key: String

    package init(pem: String, key: String) { (self.pem, self.key) = (pem, key) }

    /// Makes a key on the curve P-256, and a certificate that is valid from yesterday for ten years.
    ///
    /// - Parameters:
    ///   - name: the common name; only its first 64 characters are used.
    ///   - extensions: as in OpenSSL's configuration files.
    ///   - issuer: nil for a certificate that signs itself.
    ///   - ownKey: a key in PEM to use instead of a new one.
    /// - Throws: if libcrypto fails, or the issuer's certificate and key do not belong together.
    package init(name: String, extensions: KeyValuePairs<String, String> = [:], issuer: Certificate? = nil, key ownKey: String? = nil)
        throws(NodeError)
    {
        let failed = NodeError("failed to create a certificate for \(name)")
        let found = if let ownKey { Self.read(ownKey) { PEM_read_bio_PrivateKey($0, nil, nil, nil) } } else { Self.makeKey() }
        guard let key = found, let certificate = X509_new() else { throw failed }
        let parent = issuer.flatMap { Self.read($0.pem) { PEM_read_bio_X509($0, nil, nil, nil) } }
        let parentKey = issuer.flatMap { Self.read($0.key) { PEM_read_bio_PrivateKey($0, nil, nil, nil) } }
        var serial = try Sealer.randomBytes(8)
        serial[0] &= 0x7f
        let number = BN_bin2bn(serial, Int32(serial.count), nil)
        defer {
            for key in [key, parentKey] { EVP_PKEY_free(key) }
            for certificate in [certificate, parent] { X509_free(certificate) }
            BN_free(number)
        }
        guard issuer == nil || parent != nil && parentKey != nil && X509_check_private_key(parent, parentKey) == 1 else {
            throw NodeError("the CA certificate and key cannot be read, or do not match")
        }
        guard X509_set_version(certificate, 2) == 1, BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != nil,
            X509_gmtime_adj(X509_getm_notBefore(certificate), -86_400) != nil,
            X509_gmtime_adj(X509_getm_notAfter(certificate), Self.validSeconds) != nil,
            X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", Self.asciiString, String(name.prefix(64)), -1, -1, 0) == 1,
            X509_set_issuer_name(certificate, X509_get_subject_name(parent ?? certificate)) == 1, X509_set_pubkey(certificate, key) == 1,
            extensions.allSatisfy({ Self.add($0.key, $0.value, to: certificate, issuer: parent ?? certificate) }),
            X509_sign(certificate, parentKey ?? key, EVP_sha256()) > 0, let pem = Self.text({ PEM_write_bio_X509($0, certificate) }),
            let keyText = Self.text({ PEM_write_bio_PrivateKey($0, key, nil, nil, 0, nil, nil) })
        else { throw failed }
        self.init(pem: pem, key: keyText)
    }

    private static func add(_ name: String, _ value: String, to certificate: OpaquePointer, issuer: OpaquePointer) -> Bool {
        var context = X509V3_CTX()
        X509V3_set_ctx(&context, issuer, certificate, nil, nil, 0)
        guard let made = X509V3_EXT_nconf(nil, &context, name, value) else { return false }
        defer { X509_EXTENSION_free(made) }
        return X509_add_ext(certificate, made, -1) == 1
    }

    private static func makeKey() -> OpaquePointer? {
        guard let context = EVP_PKEY_CTX_new_id(EVP_PKEY_EC, nil) else { return nil }
        defer { EVP_PKEY_CTX_free(context) }
        var key: OpaquePointer?
        guard EVP_PKEY_keygen_init(context) == 1, EVP_PKEY_CTX_set_ec_paramgen_curve_nid(context, NID_X9_62_prime256v1) == 1,
            EVP_PKEY_keygen(context, &key) == 1
        else { return nil }
        return key
    }

    private static func read(_ text: String, _ parse: (OpaquePointer) -> OpaquePointer?) -> OpaquePointer? {
        guard let memory = BIO_new(BIO_s_mem()) else { return nil }
        defer { BIO_free(memory) }
        return BIO_puts(memory, text) > 0 ? parse(memory) : nil
    }

    private static func text(_ write: (OpaquePointer) -> Int32) -> String? {
        guard let memory = BIO_new(BIO_s_mem()) else { return nil }
        defer { BIO_free(memory) }
        guard write(memory) == 1 else { return nil }
        var bytes = [UInt8](repeating: 0, count: 16 << 10)
        let count = BIO_read(memory, &bytes, Int32(bytes.count))
        return count > 0 ? String(decoding: bytes.prefix(Int(count)), as: UTF8.self) : nil
    }
}
