import Common

/// Where a store is: `file:///mnt/archive`, or `s3://bucket/prefix?region=…&endpoint=…`.
///
///     let url = try StoreURL(parsing: "s3://logs/shop?endpoint=https://minio.example.com:9000")
///
/// It never contains a secret. Its description is its shortest text, and parses to the same value.
package struct StoreURL: Hashable, Sendable, CustomStringConvertible {
    package enum Place: Hashable, Sendable {
        /// An absolute path, without a slash at its end.
        case folder(String)
        case s3(S3Location)
    }

    /// The longest URL. A cluster stores it in every file of its log.
    package static let maxBytes: Int = 2 << 10
    /// The longest prefix. S3 allows 1024 bytes for the prefix and a name together.
    static let maxPrefixBytes = 512

    package var place: Place
    /// The parameter `timeline`: which history of the archive to read.
    package var timeline: String?

    /// Whether the text begins like the URL of a store.
    package static func isURL(_ text: String) -> Bool { text.hasPrefix("s3://") || text.hasPrefix("file://") }

    /// - Throws: `invalidSetting`. The message names the part that is wrong, and repeats no text that may be a secret.
    package init(parsing text: String) throws(StoreError) {
        guard Self.isURL(text) else {
            throw Self.refusal("must start with s3:// or file://, as in s3://bucket/prefix or file:///mnt/archive")
        }
        guard text.utf8.count <= Self.maxBytes else { throw Self.refusal("must not exceed \(Self.maxBytes) bytes") }
        let halves = text.utf8.split(separator: UInt8(ascii: "?"), maxSplits: 1, omittingEmptySubsequences: false).map(Substring.init)
        var parameters: [Substring: String] = [:]
        for item in halves.dropFirst().flatMap({ $0.split(separator: "&") }) {
            let parts = item.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2, !parts[1].isEmpty else { throw Self.refusal("has a parameter without a value") }
            guard parameters.updateValue(try Self.decoded(parts[1]), forKey: parts[0]) == nil else {
                throw Self.refusal("has a duplicate parameter")
            }
        }
        timeline = parameters.removeValue(forKey: "timeline")
        guard timeline?.utf8.allSatisfy(ObjectNames.isPlain) != false else {
            throw Self.refusal("has an invalid timeline; example: 20261225T213000Z-3fa9c1d2")
        }
        if text.hasPrefix("s3://") {
            place = .s3(try S3Location(path: halves[0].dropFirst("s3://".count), parameters: parameters))
        } else {
            let path = try Self.decoded(halves[0].dropFirst("file://".count))
            guard path.utf8.first == UInt8(ascii: "/") else {
                throw Self.refusal("needs three slashes and an absolute path for a directory, as in file:///mnt/archive")
            }
            guard parameters.isEmpty else { throw Self.refusal("accepts only the parameter timeline for a directory") }
            let parts = path.utf8.split(separator: UInt8(ascii: "/"))
            guard !parts.isEmpty else { throw Self.refusal("needs a directory, as in file:///mnt/archive") }
            place = .folder(parts.map { "/" + String(decoding: $0, as: UTF8.self) }.joined())
        }
        guard description.utf8.count <= Self.maxBytes else { throw Self.refusal("must not exceed \(Self.maxBytes) bytes") }
    }

    /// Whether its endpoint uses plain `http` and is on another machine.
    package var isInsecure: Bool {
        guard case .s3(let location) = place else { return false }
        return location.endpoint?.isInsecure == true
    }

    package var description: String {
        var parameters: [(name: String, value: String?)] = []
        if case .s3(let location) = place { parameters = location.parameters }
        let query = (parameters + [("timeline", timeline)]).compactMap { name, value in
            value.map { "\(name)=\(PercentCoding.encoded($0, keeping: "/:[]"))" }
        }
        return location(of: "") + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
    }

    /// The URL of an object without parameters, for messages. The empty name gives the store itself.
    package func location(of name: String) -> String {
        let root =
            switch place {
            case .folder(let path): "file://" + PercentCoding.encoded(path, keeping: "/")
            case .s3(let location): "s3://" + location.bucket + (location.prefix.isEmpty ? "" : "/" + location.prefix)
            }
        return name.isEmpty ? root : root + "/" + name
    }

    static func refusal(_ reason: String) -> StoreError { StoreError(.invalidSetting, "the archive URL " + reason) }

    private static func decoded(_ text: Substring) throws(StoreError) -> String {
        guard let decoded = PercentCoding.decoded(text), !decoded.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) else {
            throw refusal("contains a control character or an invalid % escape (write a literal % as %25)")
        }
        return decoded
    }
}

/// A prefix in a bucket, and how to reach it.
package struct S3Location: Hashable, Sendable {
    package enum Style: String, Hashable, Sendable {
        /// `https://endpoint/bucket/name`
        case path
        /// `https://bucket.endpoint/name`
        case host
    }

    /// How the store encrypts new objects: the values of `x-amz-server-side-encryption`.
    package enum Encryption: String, Hashable, Sendable, CaseIterable {
        case storeKey = "AES256"
        case kms = "aws:kms"
        case doubleKMS = "aws:kms:dsse"
    }

    package var bucket: String
    /// Without slashes at its ends; it may be empty.
    package var prefix: String
    package var region: String?
    package var endpoint: Endpoint?
    package var style: Style?
    /// Path of a file with certificate authorities in PEM, which replace those of the system.
    package var caFile: String?
    /// The section of a file with credentials.
    package var profile: String?
    /// `auth=instance`: the credentials are those of the EC2 instance's role.
    package var usesInstanceRole: Bool
    package var storageClass: String?
    /// The parameter `sse`.
    package var encryption: Encryption?
    /// The id, alias or ARN of the key in KMS. Nil leaves the choice to the store.
    package var kmsKey: String?

    /// - Parameter path: `bucket/prefix`
    fileprivate init(path: Substring, parameters: [Substring: String]) throws(StoreError) {
        guard !path.contains("@") else { throw StoreURL.refusal("must not contain credentials; specify them with --credentials-file") }
        let parts = path.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        bucket = String(parts[0])
        guard ObjectNames.isValid(bucket), bucket.utf8.count <= 255 else {
            throw StoreURL.refusal(
                "needs a bucket name after s3://, as in s3://bucket/prefix; specify a server with ?endpoint=https://host:port")
        }
        prefix = parts.count == 1 ? "" : String(parts[1].hasSuffix("/") ? parts[1].dropLast() : parts[1])
        guard prefix.isEmpty || ObjectNames.isValid(prefix), prefix.utf8.count <= StoreURL.maxPrefixBytes else {
            throw StoreURL.refusal(
                "must have a prefix of at most \(StoreURL.maxPrefixBytes) characters A-Z a-z 0-9 . _ - and /, "
                    + "in which no path component is empty or starts with a dot")
        }
        usesInstanceRole = false
        for (name, value) in parameters.sorted(by: { $0.key < $1.key }) { try set(name, to: value) }
        guard !usesInstanceRole || profile == nil else { throw StoreURL.refusal("cannot have both auth=instance and profile") }
        guard kmsKey == nil || encryption == .kms || encryption == .doubleKMS else {
            throw StoreURL.refusal("accepts kms-key only with sse=aws:kms or sse=aws:kms:dsse")
        }
        guard caFile == nil || endpoint?.usesTLS != false else { throw StoreURL.refusal("accepts ca only with an https endpoint") }
    }

    private mutating func set(_ name: Substring, to value: String) throws(StoreError) {
        switch name {
        case "region":
            guard Self.isRegion(value) else { throw StoreURL.refusal("has an invalid region; example: eu-central-1") }
            region = value
        case "endpoint":
            endpoint = Endpoint(parsing: value)
            guard endpoint?.path == "" else { throw StoreURL.refusal("has an invalid endpoint; use https://host or https://host:port") }
        case "style":
            style = Style(rawValue: value)
            guard style != nil else { throw StoreURL.refusal("accepts only style=path or style=host") }
        case "ca": caFile = value
        case "profile": profile = value
        case "auth":
            guard value == "instance" else { throw StoreURL.refusal("accepts only auth=instance, for an EC2 instance role") }
            usesInstanceRole = true
        case "storage-class":
            guard value.utf8.allSatisfy(ObjectNames.isPlain) else {
                throw StoreURL.refusal("has an invalid storage-class; example: STANDARD_IA")
            }
            storageClass = value.uppercased()
            guard storageClass != "GLACIER", storageClass != "DEEP_ARCHIVE" else {
                throw StoreURL.refusal("cannot use storage-class GLACIER or DEEP_ARCHIVE, because such objects cannot be read immediately")
            }
        case "sse":
            encryption = Encryption.allCases.first { $0.rawValue.lowercased() == value.lowercased() }
            guard encryption != nil else { throw StoreURL.refusal("accepts only sse=AES256, sse=aws:kms or sse=aws:kms:dsse") }
        case "kms-key":
            guard value.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else {
                throw StoreURL.refusal("has an invalid kms-key; specify the key's ID, alias or ARN")
            }
            kmsKey = value
        default:
            throw StoreURL.refusal(
                "accepts only the parameters region, endpoint, style, ca, profile, auth, storage-class, sse, kms-key and timeline")
        }
    }

    /// Whether the text can be a region. It becomes a part of a host's name.
    static func isRegion(_ text: String) -> Bool {
        (1...63).contains(text.utf8.count) && text.utf8.allSatisfy { ObjectNames.isPlain($0) && $0 != UInt8(ascii: ".") }
    }

    fileprivate var parameters: [(name: String, value: String?)] {
        [
            ("region", region), ("endpoint", endpoint?.description), ("style", style?.rawValue), ("ca", caFile), ("profile", profile),
            ("auth", usesInstanceRole ? "instance" : nil), ("storage-class", storageClass), ("sse", encryption?.rawValue),
            ("kms-key", kmsKey),
        ]
    }
}

/// The address of an HTTP server: `http[s]://host[:port][/path]`.
package struct Endpoint: Hashable, Sendable, CustomStringConvertible {
    var usesTLS: Bool
    var address: HostPort
    /// Empty, or a slash and more.
    var path: String

    init?(parsing text: String) {
        usesTLS = text.hasPrefix("https://")
        guard usesTLS || text.hasPrefix("http://"), text.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else { return nil }
        let rest = text.dropFirst(usesTLS ? "https://".count : "http://".count)
        let authority = rest.prefix { $0 != "/" }
        guard let address = HostPort(parsing: authority.lowercased(), defaultPort: usesTLS ? 443 : 80), address.port != 0,
            address.host.utf8.allSatisfy({ ObjectNames.isPlain($0) || $0 == UInt8(ascii: ":") })
        else { return nil }
        self.address = address
        path = rest[authority.endIndex...] == "/" ? "" : String(rest[authority.endIndex...])
    }

    var isInsecure: Bool { !usesTLS && !address.isLoopback }

    /// The value of the header `Host`, which leaves out the default port.
    var authority: String {
        let full = address.description
        return address.port == (usesTLS ? 443 : 80) ? String(full.dropLast(":\(address.port)".count)) : full
    }

    /// Without the path.
    package var description: String { (usesTLS ? "https://" : "http://") + authority }
}
