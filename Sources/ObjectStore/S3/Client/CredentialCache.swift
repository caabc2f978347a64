import Common
import FoundationEssentials
import NIOCore
import Synchronization

/// Gets the credentials from their source, and renews them in time.
final class CredentialCache: Sendable {
    /// Credentials are renewed so long before they expire.
    static let earlySeconds = 15 * 60
    /// The least time between two renewals. A source may fail, or give the same credentials until shortly before their end.
    static let renewalSeconds = 30
    /// Credentials without an end are read again after so long, because their file may have changed.
    static let rereadSeconds = 5 * 60
    private static let maxAnswerBytes = 64 << 10

    /// Times are in seconds since 1970.
    private struct Entry {
        var credentials: StoreCredentials
        var expiry: Int
        var renewal: Int
    }

    /// The JSON of an agent or of the metadata service.
    private struct RoleCredentials: Decodable {
        var id: String
        var secret: String
        var token: String?
        var expiry: String?

        enum CodingKeys: String, CodingKey {
            case id = "AccessKeyId"
            case secret = "SecretAccessKey"
            case token = "Token"
            case expiry = "Expiration"
        }
    }

    typealias Send = (HTTPRequest, _ body: ByteBuffer?, _ maxBytes: Int) throws(StoreError) -> HTTPAnswer

    private let settings: AWSSettings
    private let entry = Mutex<Entry?>(nil)

    init(_ settings: AWSSettings) { self.settings = settings }

    /// - Parameter now: seconds since 1970.
    func credentials(at now: Int, send: Send) throws(StoreError) -> StoreCredentials {
        // One thread renews, and the others go on with the old credentials.
        let (valid, isDue) = entry.withLock { entry -> (StoreCredentials?, Bool) in
            guard let known = entry, now < known.expiry else { return (nil, true) }
            if now >= known.renewal { entry?.renewal = now + Self.renewalSeconds }
            return (known.credentials, now >= known.renewal)
        }
        if let valid, !isDue { return valid }
        do {
            let (credentials, expiry) = try fetch(send: send)
            let renewal = expiry.map { max($0 - Self.earlySeconds, now + Self.renewalSeconds) } ?? now + Self.rereadSeconds
            entry.withLock { $0 = Entry(credentials: credentials, expiry: expiry ?? .max, renewal: renewal) }
            return credentials
        } catch {
            guard let valid else { throw error }
            return valid
        }
    }

    /// Call this if the store has refused the credentials.
    func forget(_ refused: StoreCredentials) { entry.withLock { if $0?.credentials == refused { $0 = nil } } }

    private func fetch(send: Send) throws(StoreError) -> (StoreCredentials, expiry: Int?) {
        let role: RoleCredentials
        switch try settings.credentialSource() {
        case .fixed(let credentials): return (credentials, nil)
        case .webIdentity(let endpoint, let tokenFile, let arn, let session):
            let token = trimmed(try readSmallFile(tokenFile, failure: .noCredentials)[...])
            role = try Self.asking("STS for the role \(arn)", hiding: token) { () throws(StoreError) in
                try Self.assumeRole(arn, session: session, token: token, at: endpoint, send: send)
            }
        case .container(let endpoint, let authorization):
            role = try Self.asking("the container's agent", hiding: authorization) { () throws(StoreError) in
                let request = HTTPRequest(method: "GET", endpoint: endpoint, headers: authorization.map { ["authorization": $0] } ?? [:])
                return try Self.decoded(Self.body(of: request, send: send))
            }
        case .instance(let endpoint):
            role = try Self.asking("the instance's metadata service", hiding: nil) { () throws(StoreError) in
                try Self.instanceRole(at: endpoint, send: send)
            }
        }
        let credentials = try StoreCredentials(accessKeyID: role.id, secretAccessKey: role.secret, sessionToken: role.token)
        return (credentials, role.expiry.flatMap(WireTime.seconds(iso:)))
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
    private static func assumeRole(
        _ arn: String, session: String, token: String, at endpoint: Endpoint, send: Send
    ) throws(StoreError) -> RoleCredentials {
        let form = [
            "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": arn, "RoleSessionName": session,
            "WebIdentityToken": token,
        ]
        let request = HTTPRequest(method: "POST", endpoint: endpoint, headers: ["content-type": "application/x-www-form-urlencoded"])
        let answer = try send(request, ByteBuffer(string: HTTPRequest.encoded(form)), maxAnswerBytes)
        guard answer.status == 200 else { throw answer.failure }
        let found = XMLElement(parsing: answer.body)?.child("AssumeRoleWithWebIdentityResult")?.child("Credentials")
        guard let found, let id = found["AccessKeyId"], let secret = found["SecretAccessKey"] else { throw noKey }
        return RoleCredentials(id: id, secret: secret, token: found["SessionToken"], expiry: found["Expiration"])
    }

    private static func instanceRole(at endpoint: Endpoint, send: Send) throws(StoreError) -> RoleCredentials {
        func ask(_ method: String, _ path: String, _ headers: [String: String]) throws(StoreError) -> String {
            var request = HTTPRequest(method: method, endpoint: endpoint, headers: headers)
            request.endpoint.path += "/latest/" + path
            return try body(of: request, send: send)
        }
        let session = ["x-aws-ec2-metadata-token": try ask("PUT", "api/token", ["x-aws-ec2-metadata-token-ttl-seconds": "300"])]
        let roles = "meta-data/iam/security-credentials/"
        let role: String
        do { role = try ask("GET", roles, session) } catch {
            throw error.code == .notFound ? StoreError(.noCredentials, "the instance has no role") : error
        }
        return try decoded(ask("GET", roles + PercentCoding.encoded(role, keeping: "+=,@"), session))
    }

    private static func body(of request: HTTPRequest, send: Send) throws(StoreError) -> String {
        let answer = try send(request, nil, maxAnswerBytes)
        guard answer.status == 200 else {
            let code = answer.status == 404 ? .notFound : answer.failure.code
            throw StoreError(code, "\(request.endpoint) answers with HTTP \(answer.status)")
        }
        return trimmed(String(decoding: answer.body, as: UTF8.self)[...])
    }

    private static func decoded(_ json: String) throws(StoreError) -> RoleCredentials {
        // The decoder's error may quote the text.
        guard let role = try? JSONDecoder().decode(RoleCredentials.self, from: Data(json.utf8)) else { throw noKey }
        return role
    }

    private static let noKey = StoreError(.badAnswer, "the answer has no access key")
}
