/// A complete answer, and what it means if it is from S3.
struct HTTPAnswer: Sendable {
    var status: UInt
    /// The names are in lower case.
    var headers: [String: String] = [:]
    var body: [UInt8] = []

    /// The document of a successful request.
    ///
    /// - Throws: `badAnswer`, or the error in the document: S3 may fail after it has sent the status 200.
    func document(named root: String) throws(StoreError) -> XMLElement {
        guard let document = XMLElement(parsing: body) else { throw StoreError(.badAnswer, "the response is truncated or is not S3 XML") }
        guard document.name != "Error" else { throw failure }
        guard document.name == root else { throw StoreError(.badAnswer, "the response is not an S3 \(root)") }
        return document
    }

    /// The bytes of an answer to a GET with a range.
    func part(for range: ObjectRange) throws(StoreError) -> ObjectPart {
        var (first, size) = (UInt64(0), UInt64(body.count))
        if status == 206 {
            // bytes 100-199/5000
            let numbers = headers["content-range", default: ""].split { " -/".contains($0) }.dropFirst().compactMap { UInt64($0) }
            guard numbers.count == 3 else { throw StoreError(.badAnswer, "the response has no valid Content-Range") }
            (first, size) = (numbers[0], numbers[2])
        }
        let asked = range.offsets(inObjectOf: size)
        guard asked.lowerBound == first, asked.count == body.count else {
            throw status == 206 ? StoreError(.badAnswer, "the response contains a different range than requested") : Self.noRanges
        }
        return ObjectPart(bytes: body, offset: first, objectBytes: size, version: headers["etag"] ?? "")
    }

    static let noRanges = StoreError(.refused, "the server returned the entire object instead of the requested range")

    /// The error that the answer reports. Only the code and the message of its document are used; other fields repeat the request.
    var failure: StoreError {
        let root = XMLElement(parsing: body)
        let error = root?.name == "Error" ? root : root?.child("Error")
        guard let error, let name = error["Code"] else {
            // A 404 of a web server must not count as a missing object.
            return isOverloaded
                ? StoreError(.unavailable, "the server is overloaded or has an internal error (HTTP \(status))")
                : StoreError(.refused, "the server returned HTTP \(status), which is not an S3 response; check the endpoint")
        }
        let region = (headers["x-amz-bucket-region"] ?? error["Region"]).flatMap { S3Location.isRegion($0) ? $0 : nil }
        let (code, cause) = meaning(of: name, region: region)
        let details = [name, error["Message"] ?? ""].filter { !$0.isEmpty }.joined(separator: ": ")
        return StoreError(code, "\(cause) (\(details))")
    }

    /// The codes that are repeated with any status. They include all that botocore repeats (`retries/standard.py`).
    private static let temporaryCodes: Set<String> = [
        "BandwidthLimitExceeded", "EC2ThrottledException", "IDPCommunicationError", "InternalError", "LimitExceededException",
        "OperationAborted", "PriorRequestNotComplete", "ProvisionedThroughputExceededException", "RequestLimitExceeded", "RequestThrottled",
        "RequestThrottledException", "RequestTimeout", "RequestTimeoutException", "ServiceUnavailable", "SlowDown", "ThrottledException",
        "Throttling", "ThrottlingException", "TooManyRequestsException", "TransactionInProgressException",
    ]

    private var isOverloaded: Bool { status == 408 || status == 429 || status >= 500 && status != 501 }

    private func meaning(of name: String, region: String?) -> (StoreError.Code, String) {
        switch name {
        case "NoSuchKey": (.notFound, "the object does not exist")
        case "NoSuchBucket", "InvalidBucketName": (.noBucket, "the bucket does not exist")
        case "NoSuchUpload": (.changed, "the multipart upload no longer exists")
        case "InvalidAccessKeyId": (.wrongCredentials, "the store does not recognize the access key")
        case "SignatureDoesNotMatch": (.wrongCredentials, "the secret access key is incorrect")
        case "ExpiredToken", "ExpiredTokenException", "TokenRefreshRequired": (.wrongCredentials, "the token has expired")
        case "InvalidToken", "InvalidIdentityToken", "InvalidSecurity": (.wrongCredentials, "the token is invalid")
        case "RequestTimeTooSkewed": (.wrongClock, "the clock skew between this host and the store is too large")
        case "InvalidObjectState": (.archivedClass, "the object is in a storage class such as GLACIER, and must be restored first")
        case "PermanentRedirect", "TemporaryRedirect", "IllegalLocationConstraintException", "InvalidRegion":
            (.wrongRegion, Self.otherRegion(region))
        case "AuthorizationHeaderMalformed" where region != nil: (.wrongRegion, Self.otherRegion(region))
        case "EntityTooLarge": (.tooLarge, "the object is too large for the store")
        case "QuotaExceeded", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded": (.full, "the store is full")
        case "BadDigest", "XAmzContentSHA256Mismatch", "IncompleteBody": (.unavailable, "the data was corrupted in transit to the store")
        case _ where isOverloaded || Self.temporaryCodes.contains(name):
            (.unavailable, "the store is overloaded or has an internal error")
        case _ where status == 401 || status == 403: (.denied, "access is denied; check the policy of the bucket and of the access key")
        default: (.refused, "the store rejected the request")
        }
    }

    private static func otherRegion(_ region: String?) -> String {
        region.map { "the bucket is in another region; add region=\($0) to the URL" } ?? "the bucket is in another region"
    }
}

extension StoreError {
    /// The error as one short line, for a message that a server has helped to write.
    ///
    /// - Parameters:
    ///   - action: what failed, as in "cannot read s3://…".
    ///   - secrets: what the server was sent, and may repeat.
    func during(_ action: String, hiding secrets: [String?] = []) -> StoreError {
        guard code != .cancelled else { return self }
        let hidden = secrets.compactMap { $0 }.filter { !$0.isEmpty }.reduce(message) { $0.replacing($1, with: "…") }
        let line = hidden.unicodeScalars.prefix(500).map { $0.properties.generalCategory == .control ? " " : $0 }
        return StoreError(code, "\(action): \(String(String.UnicodeScalarView(line)))")
    }
}
