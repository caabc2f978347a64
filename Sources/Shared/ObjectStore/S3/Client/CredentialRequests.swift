import Common
import FoundationEssentials
import NIOCore

/// Asks a ``CredentialSource`` for its present credentials.
enum CredentialRequests {
    typealias Send = (HTTPRequest, _ body: ByteBuffer?, _ maxBytes: Int) throws(StoreError) -> HTTPAnswer
    /// Runs a program, and returns its output.
    typealias Run = (_ command: [String]) throws(StoreError) -> [UInt8]

    static let maxAnswerBytes = 64 << 10
    /// If STS refuses a request, and its clock differs by more than this, the request is signed again with that clock's time.
    private static let maxSkewSeconds = 60

    /// The JSON of an agent, of the metadata service, or of a program.
    private struct RoleCredentials: Decodable {
        var id: String
        var secret: String
        var token: String?
        var expiry: String?
        /// Only a program has these two.
        var sessionToken: String?
        var version: Int?

        enum CodingKeys: String, CodingKey {
            case id = "AccessKeyId"
            case secret = "SecretAccessKey"
            case token = "Token"
            case expiry = "Expiration"
            case sessionToken = "SessionToken"
            case version = "Version"
        }
    }

    /// - Parameter now: seconds since 1970, as is the expiry.
    /// - Throws: a temporary error, `cancelled` or `noCredentials`.
    static func fetch(_ source: CredentialSource, at now: Int, run: Run, send: Send) throws(StoreError) -> (StoreCredentials, expiry: Int?)
    {
        let found: RoleCredentials
        switch source {
        case .fixed(let credentials): return (credentials, nil)
        case .webIdentity(let role, let tokenFile):
            let token = trimmed(try readSmallFile(tokenFile, failure: .noCredentials)[...])
            found = try asking("STS for the role \(role.arn)", hiding: token) { () throws(StoreError) in
                try assume(role, with: token, send: send)
            }
        case .role(let role, let source):
            let (key, _) = try fetch(source, at: now, run: run, send: send)
            found = try asking("STS for the role \(role.arn)", hiding: key.sessionToken) { () throws(StoreError) in
                try assume(role, as: key, at: now, send: send)
            }
        case .program(let command, let profile):
            found = try asking("credential_process of the profile \(profile)", hiding: nil) { () throws(StoreError) in
                let output = String(decoding: try run(command), as: UTF8.self)
                guard let printed = try? decoded(output), printed.version == 1 else {
                    throw StoreError(.noCredentials, "the program did not print JSON with Version 1, AccessKeyId and SecretAccessKey")
                }
                return printed
            }
        case .container(let endpoint, let authorization):
            found = try asking("the container credentials endpoint", hiding: authorization) { () throws(StoreError) in
                let headers = authorization.map { ["authorization": $0] } ?? [:]
                return try decoded(body(of: HTTPRequest(method: "GET", endpoint: endpoint, headers: headers, isDirect: true), send: send))
            }
        case .instance(let endpoint):
            found = try asking("the instance metadata service", hiding: nil) { () throws(StoreError) in
                try instanceRole(at: endpoint, send: send)
            }
        }
        let token = [found.token, found.sessionToken].compactMap { $0 }.first { !$0.isEmpty }
        let credentials = try StoreCredentials(accessKeyID: found.id, secretAccessKey: found.secret, sessionToken: token)
        return (credentials, found.expiry.flatMap(WireTime.seconds(iso:)))
    }

    private static func asking(
        _ source: String, hiding secret: String?, _ body: () throws(StoreError) -> RoleCredentials
    ) throws(StoreError) -> RoleCredentials {
        do { return try body() } catch {
            let code = error.isTemporary || error.code == .cancelled ? error.code : .noCredentials
            throw StoreError(code, error.during("no credentials from \(source)", hiding: [secret]).message)
        }
    }

    /// AssumeRoleWithWebIdentity, which is not signed. The token is in the body, so that no log of URLs has it.
    private static func assume(_ role: CredentialSource.Role, with token: String, send: Send) throws(StoreError) -> RoleCredentials {
        let action = "AssumeRoleWithWebIdentity"
        let (request, body) = request(action, role, ["WebIdentityToken": token])
        return try result(of: action, in: send(request, body, maxAnswerBytes))
    }

    private static func assume(
        _ role: CredentialSource.Role, as key: StoreCredentials, at now: Int, send: Send
    ) throws(StoreError) -> RoleCredentials {
        let action = "AssumeRole"
        let (request, body) = request(action, role, ["ExternalId": role.externalID, "DurationSeconds": role.seconds.map { "\($0)" }])
        let digest = body.withUnsafeReadableBytes { sha256($0.bytes) }
        func ask(at time: Int) throws(StoreError) -> HTTPAnswer {
            try send(request.signed(by: key, region: role.region, service: "sts", bodyDigest: digest, at: time), body, maxAnswerBytes)
        }
        var answer = try ask(at: now)
        if answer.status != 200, let time = answer.headers["date"].flatMap(WireTime.seconds(http:)), abs(time - now) > maxSkewSeconds {
            answer = try ask(at: time)
        }
        return try result(of: action, in: answer)
    }

    private static func request(_ action: String, _ role: CredentialSource.Role, _ more: [String: String?]) -> (HTTPRequest, ByteBuffer) {
        let form = ["Action": action, "Version": "2011-06-15", "RoleArn": role.arn, "RoleSessionName": role.session]
        return (
            HTTPRequest(method: "POST", endpoint: role.service, headers: ["content-type": "application/x-www-form-urlencoded"]),
            ByteBuffer(string: HTTPRequest.encoded(form.merging(more.compactMapValues { $0 }) { own, _ in own }))
        )
    }

    private static func result(of action: String, in answer: HTTPAnswer) throws(StoreError) -> RoleCredentials {
        guard answer.status == 200 else { throw answer.failure }
        let found = XMLElement(parsing: answer.body)?.child(action + "Result")?.child("Credentials")
        guard let found, let id = found["AccessKeyId"], let secret = found["SecretAccessKey"] else { throw noKey }
        return RoleCredentials(id: id, secret: secret, token: found["SessionToken"], expiry: found["Expiration"])
    }

    private static func instanceRole(at endpoint: Endpoint, send: Send) throws(StoreError) -> RoleCredentials {
        func ask(_ method: String, _ path: String, _ headers: [String: String]) throws(StoreError) -> String {
            var request = HTTPRequest(method: method, endpoint: endpoint, headers: headers, isDirect: true)
            request.endpoint.path += "/latest/" + path
            return try body(of: request, send: send)
        }
        let session = ["x-aws-ec2-metadata-token": try ask("PUT", "api/token", ["x-aws-ec2-metadata-token-ttl-seconds": "300"])]
        let roles = "meta-data/iam/security-credentials/"
        let role: String
        do { role = try ask("GET", roles, session) } catch {
            throw error.code == .notFound ? StoreError(.noCredentials, "the instance has no IAM role") : error
        }
        return try decoded(ask("GET", roles + PercentCoding.encoded(role, keeping: "+=,@"), session))
    }

    private static func body(of request: HTTPRequest, send: Send) throws(StoreError) -> String {
        let answer = try send(request, nil, maxAnswerBytes)
        guard answer.status == 200 else {
            let code = answer.status == 404 ? .notFound : answer.failure.code
            throw StoreError(code, "\(request.endpoint) returned HTTP \(answer.status)")
        }
        return trimmed(String(decoding: answer.body, as: UTF8.self)[...])
    }

    private static func decoded(_ json: String) throws(StoreError) -> RoleCredentials {
        // The decoder's error may quote the text.
        guard let role = try? JSONDecoder().decode(RoleCredentials.self, from: Data(json.utf8)) else { throw noKey }
        return role
    }

    private static let noKey = StoreError(.badAnswer, "the response contains no access key")
}
