import Common

@testable import ObjectStore

/// What an S3 server may answer: XML, errors, listings, ranges and times.
///
/// Input: the status, in one byte, then the value of the headers, a line break, and the body.
enum S3AnswerTarget: Target {
    private static let statuses: [UInt] = [200, 206, 301, 403, 404, 503]

    static func run(_ input: UnsafeRawBufferPointer) -> Depth {
        guard let kind = input.first, let end = input.dropFirst().firstIndex(of: 0x0A) else { return .refused }
        let header = String(decoding: input[1..<end], as: UTF8.self)
        let answer = HTTPAnswer(
            status: statuses[Int(kind) % statuses.count], headers: ["content-range": header, "x-amz-bucket-region": header],
            body: Array(input[(end + 1)...]))
        precondition(!answer.failure.during("cannot read").message.utf8.contains(0x0A))
        for time in [WireTime.seconds(http: header), WireTime.seconds(iso: header)] { _ = time.map { CompactTime.text(UInt64($0)) } }
        for range in [ObjectRange.suffix(4), .bytes(from: 6, count: 4), .bytes(from: .max, count: .max)] {
            guard let part = try? answer.part(for: range) else { continue }
            precondition(range.offsets(inObjectOf: part.objectBytes) == part.offset..<part.offset + UInt64(part.bytes.count))
        }

        guard let document = XMLElement(parsing: answer.body) else { return .refused }
        precondition(XMLElement(parsing: Array(text(of: document).utf8)) == document)
        // A document that is cut before the end of its root is never accepted, so what is accepted is the same document.
        let half = XMLElement(parsing: Array(answer.body.prefix(answer.body.count * Int(kind) / 256)))
        precondition(half == nil || half == document)
        guard let page = try? ListingPage(document, for: ListQuery(prefix: "t", startAfter: "t/1"), root: "p/") else { return .pastHeader }
        let names = ["t/1"] + page.listing.objects.map(\.name)
        precondition(names.allSatisfy { $0.hasPrefix("t") && ObjectNames.isValid($0) } && zip(names, names.dropFirst()).allSatisfy(<))
        return .answered
    }

    private static func text(of element: XMLElement) -> String {
        "<\(element.name)>\(XMLElement.escaped(element.text))\(element.children.map(text).joined())</\(element.name)>"
    }

    static func seeds() -> [[UInt8]] {
        let object =
            "<Contents><Key>p/t/2</Key><LastModified>2026-12-25T21:30:00Z</LastModified><ETag>&#34;1&quot;</ETag><Size>7</Size></Contents>"
        let folder = "<CommonPrefixes><Prefix>p/t2/</Prefix></CommonPrefixes>"
        let more = "<IsTruncated>true</IsTruncated><NextContinuationToken>x</NextContinuationToken>"
        let seeds: [(UInt8, String)] = [
            (0, "\n<?xml version=\"1.0\"?>\n<ListBucketResult xmlns=\"a\">\(more)\(object)\(folder)</ListBucketResult>"),
            (1, "bytes 6-9/10\nabcd"), (2, "eu-west-1\n<Error><Code>PermanentRedirect</Code><Message><![CDATA[<]]></Message></Error>"),
            (3, "Fri, 25 Dec 2026 21:30:00 GMT\n<ErrorResponse><!-- a --><Error><Code>RequestTimeTooSkewed</Code></Error></ErrorResponse>"),
            (5, "2026-12-25T21:30:00.000Z\n<html/>"),
        ]
        return seeds.map { [$0] + $1.utf8 }
    }
}

/// The URL of a store, and a file with credentials. What was read must come back from what is written of it.
enum StoreURLTarget: Target {
    static func run(_ input: UnsafeRawBufferPointer) -> Depth {
        let text = String(decoding: input, as: UTF8.self)
        if let credentials = try? StoreCredentials(profileText: text) {
            precondition((try? StoreCredentials(profileText: credentials.profileText)) == credentials)
            return .answered
        }
        guard let url = try? StoreURL(parsing: text) else { return StoreURL.isURL(text) ? .pastHeader : .refused }
        precondition((try? StoreURL(parsing: url.description)) == url)
        if case .s3(let location) = url.place {
            _ = try? AWSSettings(location: location, options: StoreOptions(environment: { _ in nil })).bucketEndpoint()
        }
        return .answered
    }

    static func seeds() -> [[UInt8]] {
        [
            "file:///mnt/my%20archive/?timeline=20261225T213000Z-3fa9c1d2", "s3://logs/a/b?auth=instance&storage-class=standard_ia",
            "s3://b.c?region=auto&endpoint=https://[::1]:9000/&style=host&ca=/etc/ca.pem&profile=x",
            "# keys\n[profile a]\naws_access_key_id = a\r\naws_secret_access_key=b\naws_session_token = c==\n",
        ].map { Array($0.utf8) }
    }
}
