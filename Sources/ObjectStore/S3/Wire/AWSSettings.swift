import Common
import Glibc

/// Finds the region, the addresses and the credentials of a bucket: first in its URL, and then where AWS's own tools look. It contacts nobody.
struct AWSSettings: Sendable {
    /// Where credentials come from.
    enum CredentialSource: Hashable, Sendable {
        case fixed(StoreCredentials)
        /// STS exchanges a token for them, as in Kubernetes with IAM roles for service accounts.
        case webIdentity(Endpoint, tokenFile: String, role: String, session: String)
        /// The agent of ECS, or of EKS Pod Identity.
        case container(Endpoint, authorization: String?)
        /// The metadata service of EC2, in its version 2.
        case instance(Endpoint)
    }

    /// The addresses of the agents of ECS and EKS. They are on the same machine, and have no TLS.
    private static let agentHosts = ["169.254.170.2", "169.254.170.23", "fd00:ec2::23"]

    let location: S3Location
    let options: StoreOptions

    func region() throws(StoreError) -> String {
        let region = location.region ?? variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") ?? configured("region") ?? "us-east-1"
        guard S3Location.isRegion(region) else {
            throw StoreError(.invalidSetting, "the region in AWS_REGION or in the profile is wrong; a region reads like eu-central-1")
        }
        return region
    }

    /// The address of the bucket. An object's path is its path, a slash and the key.
    func bucketEndpoint() throws(StoreError) -> Endpoint {
        let given = location.endpoint == nil ? try givenEndpoint(of: "AWS_ENDPOINT_URL_S3") : location.endpoint
        var endpoint = try endpoint(of: "s3", given: given)
        // A certificate for *.s3.… does not cover a name with more dots, and a host's name has no capitals or underscores.
        let fitsHost = location.bucket.allSatisfy { $0.isLowercase || $0.isNumber || $0 == "-" }
        switch location.style ?? (given == nil && fitsHost ? .host : .path) {
        case .host: endpoint.address.host = location.bucket.lowercased() + "." + endpoint.address.host
        case .path: endpoint.path += "/" + location.bucket
        }
        return endpoint
    }

    /// The file with certificate authorities, if it is not the system's.
    var caFile: String? { location.caFile ?? variable("AWS_CA_BUNDLE") }

    /// Reads the files again at each call, because other programs renew them.
    func credentialSource() throws(StoreError) -> CredentialSource {
        if let given = options.credentials { return .fixed(given) }
        if location.usesInstanceRole {
            let name = "AWS_EC2_METADATA_SERVICE_ENDPOINT"
            return .instance(try Self.endpoint(variable(name) ?? "http://169.254.169.254", from: name))
        }
        if location.profile == nil, let id = variable("AWS_ACCESS_KEY_ID") {
            guard let secret = variable("AWS_SECRET_ACCESS_KEY") else {
                throw StoreError(.noCredentials, "AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not")
            }
            return .fixed(try StoreCredentials(accessKeyID: id, secretAccessKey: secret, sessionToken: variable("AWS_SESSION_TOKEN")))
        }
        if location.profile == nil, let file = variable("AWS_WEB_IDENTITY_TOKEN_FILE") {
            guard let role = variable("AWS_ROLE_ARN") else {
                throw StoreError(.noCredentials, "AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not")
            }
            let endpoint = try endpoint(of: "sts", given: givenEndpoint(of: "AWS_ENDPOINT_URL_STS"))
            return .webIdentity(endpoint, tokenFile: file, role: role, session: variable("AWS_ROLE_SESSION_NAME") ?? "kingbus")
        }
        if let credentials = try profileCredentials() { return .fixed(credentials) }
        if let container = try containerSource() { return container }
        throw StoreError(
            .noCredentials,
            "no credentials are found; give --credentials-file, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                + "or write auth=instance in the URL for the role of an EC2 instance")
    }

    private func containerSource() throws(StoreError) -> CredentialSource? {
        let relative = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI").map { "http://\(Self.agentHosts[0])/\($0.trimmingPrefix("/"))" }
        guard let text = relative ?? variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") else { return nil }
        let endpoint = try Self.endpoint(text, from: "AWS_CONTAINER_CREDENTIALS_FULL_URI")
        guard !endpoint.isInsecure || Self.agentHosts.contains(endpoint.address.host) else {
            throw StoreError(.invalidSetting, "AWS_CONTAINER_CREDENTIALS_FULL_URI needs https for another machine")
        }
        guard let file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") else {
            return .container(endpoint, authorization: variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"))
        }
        return .container(endpoint, authorization: trimmed(try readSmallFile(file, failure: .noCredentials)[...]))
    }

    // MARK: Profiles

    private var namedProfile: String? { location.profile ?? variable("AWS_PROFILE") }
    private var credentialsFile: String? { variable("AWS_SHARED_CREDENTIALS_FILE") ?? variable("HOME").map { $0 + "/.aws/credentials" } }
    private var configFile: String? { variable("AWS_CONFIG_FILE") ?? variable("HOME").map { $0 + "/.aws/config" } }

    /// The profile's values in a file; none if there is no such file.
    private func profile(in path: String?) throws(StoreError) -> [String: String] {
        guard let path, access(path, F_OK) == 0 else { return [:] }
        return ProfileFile(try readSmallFile(path, failure: .noCredentials)).sections[namedProfile ?? "default"] ?? [:]
    }

    private func configured(_ name: String) -> String? { (try? profile(in: configFile))?[name] }

    private func profileCredentials() throws(StoreError) -> StoreCredentials? {
        let (name, profiles) = (namedProfile ?? "default", [try profile(in: credentialsFile), try profile(in: configFile)])
        // With role_arn, the profile's key is only the first step, and would act as somebody else.
        let needsRole = profiles.contains { $0["role_arn"] != nil }
        for values in profiles where !needsRole {
            guard let id = values["aws_access_key_id"], let secret = values["aws_secret_access_key"] else { continue }
            return try StoreCredentials(accessKeyID: id, secretAccessKey: secret, sessionToken: values["aws_session_token"])
        }
        let others = ["role_arn", "sso_session", "sso_start_url", "credential_process"]
        if let other = others.first(where: { other in profiles.contains { $0[other] != nil } }) {
            throw StoreError(
                .noCredentials,
                "the profile \(name) uses \(other), which is not supported; `aws configure export-credentials --format env` prints its key")
        }
        guard namedProfile != nil else { return nil }
        throw StoreError(
            .noCredentials, "\(credentialsFile ?? "~/.aws/credentials") has no profile \(name) with an access key and its secret")
    }

    // MARK: Addresses

    private func givenEndpoint(of name: String) throws(StoreError) -> Endpoint? {
        for name in [name, "AWS_ENDPOINT_URL"] {
            if let text = variable(name) { return try Self.endpoint(text, from: name) }
        }
        guard let text = configured("endpoint_url") else { return nil }
        return try Self.endpoint(text, from: "endpoint_url of the profile")
    }

    /// The given address if it may be used, or else that of AWS.
    private func endpoint(of service: String, given: Endpoint?) throws(StoreError) -> Endpoint {
        guard let given else {
            let region = try region()
            return try Self.endpoint(
                "https://\(service).\(region).amazonaws.com" + (region.hasPrefix("cn-") ? ".cn" : ""), from: "the region")
        }
        guard given.isInsecure, !options.allowsPlainHTTP else { return given }
        throw StoreError(.invalidSetting, "\(given) is on another machine and has no TLS; use https, or allow this with --insecure")
    }

    private static func endpoint(_ text: String, from source: String) throws(StoreError) -> Endpoint {
        guard let endpoint = Endpoint(parsing: text) else {
            throw StoreError(.invalidSetting, "\(source) is not an address like https://host:port")
        }
        return endpoint
    }

    /// An empty variable counts as none.
    private func variable(_ name: String) -> String? { options.environment(name).flatMap { $0.isEmpty ? nil : $0 } }
}
