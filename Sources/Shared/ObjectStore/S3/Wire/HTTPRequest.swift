import CLibcrypto
import Common

/// A request without its body.
struct HTTPRequest: Sendable {
    var method: String
    /// The server, and the encoded path.
    var endpoint: Endpoint
    /// Not encoded.
    var query: [String: String] = [:]
    /// The names are in lower case.
    var headers: [String: String] = [:]
    /// Whether no proxy may be used. A proxy would ask the metadata service of its own machine, and would see the credentials.
    var isDirect = false

    var url: String { endpoint.description + path + (query.isEmpty ? "" : "?" + Self.encoded(query)) }

    private var path: String { endpoint.path.isEmpty ? "/" : endpoint.path }

    /// Sorted, and with `=` also after a name without a value, as a signature needs it.
    static func encoded(_ query: [String: String]) -> String {
        query.sorted { $0.key < $1.key }.map { PercentCoding.encoded($0) + "=" + PercentCoding.encoded($1) }.joined(separator: "&")
    }

    /// The request with AWS's Signature Version 4 over all its headers (S3 API Reference, "Authenticating Requests").
    ///
    /// - Parameters:
    ///   - bodyDigest: SHA-256 of the body.
    ///   - time: seconds since 1970.
    func signed(by credentials: StoreCredentials, region: String, service: String = "s3", bodyDigest: [UInt8], at time: Int) -> HTTPRequest
    {
        var request = self
        let stamp = CompactTime.text(UInt64(clamping: time))
        request.headers["host"] = endpoint.authority
        request.headers["x-amz-date"] = stamp
        request.headers["x-amz-content-sha256"] = hex(bodyDigest)
        request.headers["x-amz-security-token"] = credentials.sessionToken
        let headers = request.headers.sorted { $0.key < $1.key }
        let names = headers.map(\.key).joined(separator: ";")
        let lines = [method, path, Self.encoded(query)] + headers.map { "\($0):\($1)" } + ["", names, hex(bodyDigest)]
        let canonical = Array(lines.joined(separator: "\n").utf8)

        let scopeParts = [String(stamp.prefix(8)), region, service, "aws4_request"]
        let scope = scopeParts.joined(separator: "/")
        let key = scopeParts.reduce(Array("AWS4\(credentials.secretAccessKey)".utf8), hmac)
        let signature = hmac(key, "AWS4-HMAC-SHA256\n\(stamp)\n\(scope)\n\(hex(sha256(canonical.span.bytes)))")
        request.headers["authorization"] =
            "AWS4-HMAC-SHA256 Credential=\(credentials.accessKeyID)/\(scope), SignedHeaders=\(names), Signature=\(hex(signature))"
        return request
    }

    /// The value of `Content-MD5`; nil if the system's policy forbids MD5.
    static func contentMD5(of body: RawSpan) -> String? {
        var digest = [UInt8](repeating: 0, count: 16)
        guard body.withUnsafeBytes({ EVP_Digest($0.baseAddress, $0.count, &digest, nil, EVP_md5(), nil) }) == 1 else { return nil }
        var text = ByteSink(capacity: 64)
        text.append(base64: digest.span.bytes)
        return text.string
    }
}

private func hmac(_ key: [UInt8], _ text: String) -> [UInt8] {
    var code = [UInt8](repeating: 0, count: 32)
    let result = EVP_Q_mac(nil, "HMAC", nil, "SHA256", nil, key, key.count, Array(text.utf8), text.utf8.count, &code, code.count, nil)
    precondition(result != nil, "libcrypto always has HMAC with SHA-256")
    return code
}

private func hex(_ bytes: [UInt8]) -> String { bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }
