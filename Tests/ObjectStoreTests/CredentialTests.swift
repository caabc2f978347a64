import Foundation
import Synchronization
import TestSupport
import Testing

@testable import ObjectStore

/// Each test gives the whole environment. A test that sends requests sets every address to a mock of its own.
@Suite struct CredentialTests {
    private func settings(_ url: String = "s3://b", _ environment: [String: String], given: StoreCredentials? = nil) throws -> AWSSettings {
        guard case .s3(let location) = try StoreURL(parsing: url).place else { throw CancellationError() }
        return AWSSettings(location: location, options: StoreOptions(credentials: given, environment: { environment[$0] }))
    }

    private func endpoint(_ text: String) throws -> Endpoint { try #require(Endpoint(parsing: text)) }

    @Test(arguments: ["\"a\"", "'a'", "a # backups", "a\t; backups"]) func `quotes and comments in a key's line are named`(id: String) {
        expectError(.noCredentials, "quotes or a comment") {
            try StoreCredentials(profileText: "aws_access_key_id = \(id)\naws_secret_access_key = s")
        }
    }

    @Test func `a file has the format of AWS's profiles, and its secret is never shown`() throws {
        let text =
            "\u{FEFF}# keys\r\n[default]\r\nAWS_ACCESS_KEY_ID=a\r\n aws_secret_access_key = s/+= \r\n[profile  two] ; b\n"
            + "aws_access_key_id = b\n;aws_access_key_id = c\naws_secret_access_key = hunter2\naws_session_token = t==\n"
        let two = try StoreCredentials(profileText: text, profile: "two")
        #expect(try StoreCredentials(profileText: text) == key("a", "s/+="))
        #expect(try two == key("b", "hunter2", token: "t==") && StoreCredentials(profileText: two.profileText) == two)
        for head in ["", "[only]\n"] {
            #expect(try StoreCredentials(profileText: head + "aws_access_key_id=a\naws_secret_access_key=s") == key("a", "s"))
        }
        var dumped = "\(two) \(String(reflecting: two))"
        dump(StoreOptions(credentials: two), to: &dumped)
        #expect(!dumped.contains("hunter2") && !dumped.contains("t=="))
        expectError(.noCredentials, "[three]") { try StoreCredentials(profileText: text, profile: "three") }
        expectError(.noCredentials, "aws_secret_access_key") { try StoreCredentials(profileText: "aws_access_key_id=a") }
        expectError(.noCredentials, "ASCII") { try key("a\nb") }
        let folder = try TemporaryFolder()
        expectError(.noCredentials, folder.path("x"), "no such file") { try StoreCredentials(file: folder.path("x"), profile: nil) }
    }

    @Test func `nested values are not the profile's own`() {
        let file = ProfileFile("[a]\nregion = own\ns3 =\n  region = nested\n\n# c\n\tx = 1\noutput = json\nsts =\n[b]\n  region = b\n")
        #expect(file.sections == ["a": ["region": "own", "s3.region": "nested", "s3.x": "1", "output": "json"], "b": ["region": "b"]])
    }

    @Test func `the sources have the order of AWS's tools`() throws {
        let home = try TemporaryFolder()
        try FileManager.default.createDirectory(atPath: home.path(".aws"), withIntermediateDirectories: false)
        _ = try home.write(Array(try key("file").profileText.utf8), ".aws/credentials")
        let config =
            "[profile two]\naws_access_key_id=two\naws_secret_access_key=testsecret\nregion=eu-west-3\n[profile sso]\nsso_session=x"
        _ = try home.write(Array(config.utf8), ".aws/config")
        let mock = "http://127.0.0.1:1"
        var variables = [
            "AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "testsecret", "AWS_SESSION_TOKEN": "", "HOME": home.path(""),
            "AWS_WEB_IDENTITY_TOKEN_FILE": "/token", "AWS_ROLE_ARN": "arn", "AWS_ENDPOINT_URL_STS": mock,
            "AWS_CONTAINER_CREDENTIALS_FULL_URI": mock + "/v1", "AWS_EC2_METADATA_SERVICE_ENDPOINT": mock + "/",
        ]
        func source(_ url: String = "s3://b") throws -> CredentialSource { try settings(url, variables).credentialSource() }
        #expect(try settings("s3://b?profile=two", variables, given: key()).credentialSource() == .fixed(key()))
        #expect(try source("s3://b?auth=instance") == .instance(endpoint(mock)))
        #expect(try source("s3://b?profile=two") == .fixed(key("two")))
        #expect(try settings("s3://b?profile=two", variables).region() == "eu-west-3")
        expectError(.noCredentials, "no profile three") { try source("s3://b?profile=three") }
        expectError(.noCredentials, "sso_session", "not supported") { try source("s3://b?profile=sso") }
        #expect(try source() == .fixed(key("variable")))
        variables["AWS_SECRET_ACCESS_KEY"] = nil
        expectError(.noCredentials, "AWS_SECRET_ACCESS_KEY is not") { try source() }
        variables["AWS_ACCESS_KEY_ID"] = nil
        let role = CredentialSource.Role(service: try endpoint(mock), region: "us-east-1", arn: "arn", session: "kingbus")
        #expect(try source() == .webIdentity(role, tokenFile: "/token"))
        variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = nil
        #expect(try source() == .fixed(key("file")))
        variables["HOME"] = nil
        #expect(try source() == .container(endpoint(mock + "/v1"), authorization: nil))
        variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://agent.invalid/v1"
        expectError(.invalidSetting, "must use https") { try source() }
        variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = nil
        // The metadata service is never asked without auth=instance.
        expectError(.noCredentials, "--credentials-file", "auth=instance") { try source() }
    }

    /// Only the text of an address is made here.
    @Test func `the address of a bucket follows its name, the URL and the variables`() throws {
        let cases: [(String, [String: String], String)] = [
            ("s3://logs", [:], "https://logs.s3.us-east-1.amazonaws.com/"),
            ("s3://a.b", ["AWS_DEFAULT_REGION": "eu-west-1"], "https://s3.eu-west-1.amazonaws.com/a.b"),
            ("s3://logs?region=cn-north-1&style=path", ["AWS_REGION": "x"], "https://s3.cn-north-1.amazonaws.com.cn/logs"),
            ("s3://logs?endpoint=https://S3.invalid:443/&style=host", ["AWS_ENDPOINT_URL": "x"], "https://logs.s3.invalid/"),
            ("s3://logs", ["AWS_ENDPOINT_URL": "x", "AWS_ENDPOINT_URL_S3": "http://[::1]:9"], "http://[::1]:9/logs"),
            ("s3://logs", ["AWS_ENDPOINT_URL": "https://s3.invalid"], "https://s3.invalid/logs"),
        ]
        for (url, variables, expected) in cases {
            #expect(try HTTPRequest(method: "GET", endpoint: settings(url, variables).bucketEndpoint()).url == expected)
        }
        expectError(.invalidSetting, "--insecure") { try settings("s3://b?endpoint=http://s3.invalid", [:]).bucketEndpoint() }
        expectError(.invalidSetting, "--insecure") { try settings("s3://b", ["AWS_ENDPOINT_URL": "http://s3.invalid"]).bucketEndpoint() }
        expectError(.invalidSetting, "AWS_ENDPOINT_URL") { try settings("s3://b", ["AWS_ENDPOINT_URL": "s3.invalid"]).bucketEndpoint() }
        expectError(.invalidSetting, "region") { try settings("s3://b", ["AWS_REGION": "a.invalid/"]).bucketEndpoint() }
    }

    private static func roleJSON(_ number: Int, expiry: String = "2099-01-01T00:00:00Z") -> String {
        #"{"Code": "Success", "AccessKeyId": "id\#(number)", "SecretAccessKey": "s", "Token": "token\#(number)", "Expiration": "\#(expiry)"}"#
    }

    enum Service: CaseIterable {
        case webIdentity, container, instance
    }

    @Test(arguments: Service.allCases) func `a role's credentials are fetched once, and again when they have expired`(service: Service)
        async throws
    {
        let issued = Atomic(0)
        let expired = Atomic(0)
        let mock = try MockHTTPServer { request in
            func next() -> Int { issued.add(1, ordering: .relaxed).newValue }
            let hasSession = request.headers["x-aws-ec2-metadata-token"] == "session"
            switch (request.method, request.target) {
            case ("POST", "/")
            where request.text.contains("RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fr") && request.text.hasSuffix("Token=web.token"):
                let number = next()
                let fields =
                    "<AccessKeyId>id\(number)</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>token\(number)</SessionToken>"
                let result = "<AssumeRoleWithWebIdentityResult><Credentials>\(fields)</Credentials></AssumeRoleWithWebIdentityResult>"
                return .answer(.answer(200, "<AssumeRoleWithWebIdentityResponse>\(result)</AssumeRoleWithWebIdentityResponse>"))
            case ("POST", "/"):
                let error = "<Error><Code>InvalidIdentityToken</Code><Message>\(request.text.suffix(9))</Message></Error>"
                return .answer(.answer(400, "<ErrorResponse>\(error)</ErrorResponse>"))
            case ("GET", "/v1/credentials") where request.headers["authorization"] == "web.token":
                return .answer(.answer(200, Self.roleJSON(next())))
            case ("PUT", "/latest/api/token") where request.headers["x-aws-ec2-metadata-token-ttl-seconds"] != nil:
                return .answer(.answer(200, "session"))
            case ("GET", "/latest/meta-data/iam/security-credentials/") where hasSession: return .answer(.answer(200, "role\n"))
            case ("GET", "/latest/meta-data/iam/security-credentials/role") where hasSession:
                return .answer(.answer(200, Self.roleJSON(next())))
            case ("DELETE", "/b/a"):
                let number = expired.load(ordering: .relaxed) + 1
                let isCurrent =
                    request.headers["x-amz-security-token"] == "token\(number)"
                    && request.headers["authorization"]?.contains("Credential=id\(number)/") == true
                return .answer(isCurrent ? .answer(204) : .s3Error(400, "ExpiredToken"))
            default: return .answer(.answer(401))
            }
        }
        try await onThread {
            let folder = try TemporaryFolder()
            let token = try folder.write(Array("web.token\n".utf8), "token")
            var variables = [
                "AWS_ENDPOINT_URL": mock.endpoint, "AWS_ENDPOINT_URL_STS": mock.endpoint,
                "AWS_EC2_METADATA_SERVICE_ENDPOINT": mock.endpoint,
                "AWS_CONTAINER_CREDENTIALS_FULL_URI": mock.endpoint + "/v1/credentials", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": token,
                "AWS_ROLE_ARN": "arn:aws:iam::1:role/r",
            ]
            if service == .webIdentity { variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = token }
            let store = try openStore(service == .instance ? "s3://b?auth=instance" : "s3://b", environment: variables)
            for round in 1...2 {
                try store.delete("a")
                try store.delete("a")
                #expect(issued.load(ordering: .relaxed) == round)
                expired.store(round, ordering: .relaxed)
            }
            guard service != .instance else { return }
            _ = try folder.write(Array("old.token".utf8), "token")
            let message = expectError(.noCredentials, service == .container ? "HTTP 401" : "the token is invalid") { try store.delete("a") }
            #expect(!message.contains("old.token"))
        }
    }

    @Test func `credentials are renewed 15 minutes early, and are used to their end if that fails`() throws {
        let cache = CredentialCache(try settings("s3://b", ["AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://127.0.0.1:1"]))
        var (calls, status) = (0, UInt(200))
        func id(at time: Int) throws -> String {
            try cache.credentials(at: time) { _ in
                []
            } send: { _, _, _ in
                calls += 1
                return HTTPAnswer(status: status, body: Array(Self.roleJSON(calls, expiry: "1970-01-01T0\(calls):00:00Z").utf8))
            }.accessKeyID
        }
        #expect(try [0, 2699, 2700, 6299].map(id) == ["id1", "id1", "id2", "id2"])
        status = 500
        #expect(try [6300, 6329, 6330, 7199].map(id) == ["id2", "id2", "id2", "id2"] && calls == 5)
        expectError(.unavailable, "the container credentials endpoint", "HTTP 500") { try id(at: 7200) }
    }

    @Test func `a file is read again if the store refuses its key`() async throws {
        try await withProxy { _, _, place in
            let folder = try TemporaryFolder()
            let file = try folder.write(Array(try key("test", "former").profileText.utf8), "credentials")
            let store = try openStore(place.url, environment: ["AWS_SHARED_CREDENTIALS_FILE": file])
            expectError(.wrongCredentials) { try store.put("a", [1]) }
            _ = try folder.write(Array(try key().profileText.utf8), "credentials")
            try store.put("a", [1])
        }
    }
}
