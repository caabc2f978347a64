import Common
import TestSupport
import Testing

@testable import ObjectStore

/// Only the texts of addresses are made here, and nothing is sent. The expected ones are what botocore 1.43 makes of the same settings.
@Suite struct ProfileTests {
    private let folder: TemporaryFolder
    private static let keyLines = "aws_access_key_id = test;aws_secret_access_key = testsecret;"

    init() throws { folder = try TemporaryFolder() }

    /// Semicolons in the files stand for the ends of lines.
    private func settings(
        _ url: String = "s3://logs", config: String = "", credentials: String = "", _ variables: [String: String] = [:],
        given: StoreCredentials? = nil
    ) throws -> AWSSettings {
        guard case .s3(let location) = try StoreURL(parsing: url).place else { throw CancellationError() }
        _ = (
            try folder.write(config.replacing(";", with: "\n"), to: "config"),
            try folder.write(credentials.replacing(";", with: "\n"), to: "keys")
        )
        let all = variables.merging([
            "HOME": folder.path, "AWS_CONFIG_FILE": "~/config", "AWS_SHARED_CREDENTIALS_FILE": folder.path("keys"),
        ]) { a, _ in a }
        return AWSSettings(location: location, options: StoreOptions(credentials: given, environment: { all[$0] }))
    }

    private func address(_ settings: AWSSettings) throws -> String {
        let endpoint = try settings.bucketEndpoint()
        return endpoint.description + endpoint.path
    }

    private func file(_ lines: String) throws -> StoreCredentials {
        try StoreCredentials(file: folder.write((Self.keyLines + lines).replacing(";", with: "\n"), to: "given"), profile: nil)
    }

    @Test func `colons, quoted names, shared values and UTF-16 are read`() throws {
        let text = "[DEFAULT]\r\naws_secret_access_key: a=b\r\n[profile \"a b\"]\r\naws_access_key_id : x:y\r\naws_security_token = t\r\n"
        let path = try folder.write([0xFF, 0xFE] + text.utf8.flatMap { [$0, 0] }, "wide")
        #expect(try StoreCredentials(file: path, profile: "a b") == key("x:y", "a=b", token: "t"))
        #expect(shellWords(#"a\ b  'c\ "' "d\"\e" '' $x"#) == ["a b", #"c\ ""#, #"d"\e"#, "", "$x"] && shellWords("a 'b") == nil)
    }

    private static let (fips, dual) = ("use_fips_endpoint = true;", "use_dualstack_endpoint = True;")
    private static let own = "endpoint_url = https://all.invalid;"
    private static let services = own + "services = own;[services own];s3 =; endpoint_url = https://s3.invalid;"

    @Test(arguments: [
        ("eu-west-1", fips, "logs.s3-fips.eu-west-1.amazonaws.com", "sts-fips.eu-west-1.amazonaws.com"),
        ("eu-west-1", dual, "logs.s3.dualstack.eu-west-1.amazonaws.com", "sts.eu-west-1.api.aws"),
        ("us-gov-west-1", fips, "logs.s3-fips.us-gov-west-1.amazonaws.com", "sts.us-gov-west-1.amazonaws.com"),
        ("us-gov-west-1", fips + dual, "logs.s3-fips.dualstack.us-gov-west-1.amazonaws.com", "sts-fips.us-gov-west-1.api.aws"),
        ("cn-north-1", dual, "logs.s3.dualstack.cn-north-1.amazonaws.com.cn", "sts.cn-north-1.api.amazonwebservices.com.cn"),
        ("eusc-de-east-1", "", "logs.s3.eusc-de-east-1.amazonaws.eu", "sts.eusc-de-east-1.amazonaws.eu"),
        ("us-isob-east-1", "", "logs.s3.us-isob-east-1.sc2s.sgov.gov", "sts.us-isob-east-1.sc2s.sgov.gov"),
        ("eu-west-1", "s3 =; " + dual, "logs.s3.dualstack.eu-west-1.amazonaws.com", "sts.eu-west-1.amazonaws.com"),
        ("eu-west-1", "s3 =; use_accelerate_endpoint = true", "logs.s3-accelerate.amazonaws.com", "sts.eu-west-1.amazonaws.com"),
        ("eu-west-1", "s3 =; addressing_style = path", "s3.eu-west-1.amazonaws.com/logs", "sts.eu-west-1.amazonaws.com"),
        ("eu-west-1", "sts_regional_endpoints = legacy", "logs.s3.eu-west-1.amazonaws.com", "sts.amazonaws.com"),
        ("eu-west-1", own + fips, "all.invalid/logs", "all.invalid"), ("eu-west-1", services, "s3.invalid/logs", "all.invalid"),
        ("eu-west-1", own + "s3 =; addressing_style = virtual", "logs.all.invalid", "all.invalid"),
        ("eu-west-1", own + "ignore_configured_endpoint_urls = true", "logs.s3.eu-west-1.amazonaws.com", "sts.eu-west-1.amazonaws.com"),
    ])
    func `a profile decides the addresses`(region: String, lines: String, s3: String, sts: String) throws {
        let settings = try settings(config: "[default];region = \(region);\(lines)")
        #expect(try address(settings) == "https://" + s3)
        #expect(try settings.tokenService().0.description == "https://" + sts)
    }

    @Test(arguments: [
        ("services = none", "[services none]"), ("region = cn-north-1;" + fips, "China"), ("region = aws-global", "not a real region"),
        ("region = fips-us-east-1", "AWS_USE_FIPS_ENDPOINT"), (fips + "s3 =; use_accelerate_endpoint = true", "FIPS"),
    ])
    func `an address that cannot be made is refused`(lines: String, reason: String) {
        expectError(.invalidSetting, reason) { try settings(config: lines).bucketEndpoint() }
    }

    @Test func `the URL wins over variables, these over the file of credentials, and that over the other file`() throws {
        let (config, keys) = ("region = a;ca_bundle = /ca;" + Self.fips, "region = b")
        #expect(try address(settings(config: config, credentials: keys)) == "https://logs.s3-fips.b.amazonaws.com")
        let variables = ["AWS_DEFAULT_REGION": "c", "AWS_USE_FIPS_ENDPOINT": "false"]
        #expect(try address(settings(config: config, credentials: keys, variables)) == "https://logs.s3.c.amazonaws.com")
        #expect(try settings("s3://logs?region=d", config: config, variables).region() == "d")
        #expect(try settings(config: config).caFile == "/ca")
        #expect(try settings(config: "[profile a];region = a", ["AWS_DEFAULT_PROFILE": "a"]).region() == "a")
        #expect(try settings("s3://logs?endpoint=https://s3.invalid").tokenService().0.address.host == "sts.us-east-1.amazonaws.com")
    }

    @Test func `the settings beside a given key are used, and go into the URL for the nodes`() throws {
        let given = try file("region = b;ca_bundle = /ca;" + Self.services)
        let settings = try settings(config: "region = a", given: given)
        #expect(try settings.region() == "b" && address(settings) == "https://s3.invalid/logs" && given == key())
        func completed(_ url: String, _ given: StoreCredentials) throws -> String {
            try StoreURL(parsing: url).completed(by: given).description
        }
        #expect(try completed("s3://logs", given) == "s3://logs?region=b&endpoint=https://s3.invalid&ca=/ca")
        #expect(try completed("s3://logs?region=c&endpoint=http://localhost", given) == "s3://logs?region=c&endpoint=http://localhost")
        #expect(try completed("s3://logs", file("")) == "s3://logs")
        expectError(.invalidSetting, "endpoint=") { try completed("s3://logs", file(Self.fips)) }
        expectError(.invalidSetting, "auth=instance") { try completed("s3://logs?auth=instance", given) }
        expectError(.noCredentials, "role_arn", "AWS_CONFIG_FILE") { try file("role_arn = r") }
    }

    @Test func `the role of the instance wins over a stored key, but not over a file that the user gives`() throws {
        let mock = try #require(Endpoint(parsing: "http://127.0.0.1:1"))
        func source(_ given: StoreCredentials) throws -> CredentialSource {
            try settings("s3://logs?auth=instance", config: "ec2_metadata_service_endpoint = \(mock)", given: given).credentialSource()
        }
        #expect(try source(StoreCredentials(profileText: key().profileText)) == .instance(mock))
        #expect(try source(file("")) == .fixed(key()))
    }

    @Test func `a role has the credentials of its source`() throws {
        let mock = try #require(Endpoint(parsing: "http://127.0.0.1:1"))
        func source(_ config: String, _ more: [String: String] = [:]) throws -> CredentialSource {
            let variables = [
                "AWS_ENDPOINT_URL_STS": "\(mock)", "AWS_EC2_METADATA_SERVICE_ENDPOINT": "\(mock)",
                "AWS_CONTAINER_CREDENTIALS_FULL_URI": "\(mock)",
                "AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "testsecret",
            ]
            return try settings("s3://logs?profile=a", config: "[profile a];role_arn = a;" + config, variables.merging(more) { $1 })
                .credentialSource()
        }
        func role(_ arn: String) -> CredentialSource.Role { .init(service: mock, region: "us-east-1", arn: arn, session: "kingbus") }
        #expect(try source("source_profile = a;" + Self.keyLines) == .role(role("a"), source: .fixed(key())))
        #expect(try source("credential_source = Environment") == .role(role("a"), source: .fixed(key("variable"))))
        #expect(try source("credential_source = EcsContainer") == .role(role("a"), source: .container(mock, authorization: nil)))
        #expect(try source("web_identity_token_file = /t") == .webIdentity(role("a"), tokenFile: "/t"))
        let chain = "source_profile = b;[profile b];role_arn = b;credential_source = Ec2InstanceMetadata"
        #expect(try source(chain) == .role(role("a"), source: .role(role("b"), source: .instance(mock))))
        expectError(.noCredentials, "disabled") { try source(chain, ["AWS_EC2_METADATA_DISABLED": "true"]) }
        for (config, reason) in [
            (Self.keyLines, "needs either"), ("source_profile = a;credential_source = Environment", "needs either"),
            ("source_profile = b", "no profile b"), ("source_profile = b;[profile b];role_arn = b;source_profile = a", "loop"),
            ("source_profile = a;mfa_serial = 1;" + Self.keyLines, "mfa_serial"),
            ("source_profile = b;[profile b];sso_role_name = r;" + Self.keyLines, "sso_role_name"),
            ("source_profile = b;[profile b];aws_access_key_id = half", "aws_secret_access_key"),
        ] { expectError(.noCredentials, reason) { try source(config) } }
    }

    @Test func `a URL cannot choose a program`() throws {
        let config = "[profile a];credential_process = get 'a b';[profile role];role_arn = r;source_profile = a"
        func source(_ url: String, _ variables: [String: String] = [:]) throws -> CredentialSource {
            try settings(url, config: config, variables).credentialSource()
        }
        for url in ["s3://logs", "s3://logs?profile=a"] {
            #expect(try source(url, ["AWS_PROFILE": "a"]) == .program(["get", "a b"], profile: "a"))
        }
        for name in ["a", "role"] { expectError(.noCredentials, "AWS_PROFILE") { try source("s3://logs?profile=\(name)") } }
        expectError(.noCredentials, "credential_process") { try StoreCredentials(profileText: "credential_process = get") }
    }

    @Test(arguments: ["ThrottlingException", "RequestLimitExceeded", "RequestTimeoutException"])
    func `what botocore repeats is temporary, also with the status 400`(code: String) {
        #expect(HTTPAnswer(status: 400, body: HTTPMessage.s3Error(400, code).body).failure.isTemporary)
    }
}
