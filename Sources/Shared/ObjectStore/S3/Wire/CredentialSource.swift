import Common

/// Where credentials come from.
indirect enum CredentialSource: Hashable, Sendable {
    /// A role, and the STS that grants it.
    struct Role: Hashable, Sendable {
        var service: Endpoint
        var region: String
        var arn: String
        var session: String
        var externalID: String?
        /// How long its credentials last; nil leaves that to STS.
        var seconds: Int?
    }

    case fixed(StoreCredentials)
    /// STS exchanges a token for them, as in Kubernetes with IAM roles for service accounts.
    case webIdentity(Role, tokenFile: String)
    /// STS exchanges other credentials for them.
    case role(Role, source: CredentialSource)
    /// The `credential_process` of a profile. The command has at least one word.
    case program([String], profile: String)
    /// The agent of ECS, or of EKS Pod Identity.
    case container(Endpoint, authorization: String?)
    /// The metadata service of EC2, in its version 2.
    case instance(Endpoint)
}

/// Looks for the source of credentials in the order of botocore (`create_credential_resolver`). A source that is not supported is refused,
/// because a later one would act as somebody else.
struct CredentialSearch {
    /// The addresses of the agents of ECS and EKS. They are on the same machine, and have no TLS.
    private static let agentHosts = ["169.254.170.2", "169.254.170.23", "fd00:ec2::23"]
    private static let maxChainedRoles = 16

    let settings: AWSSettings
    let profiles: AWSProfiles

    /// - Throws: `noCredentials` or `invalidSetting`
    func source() throws(StoreError) -> CredentialSource {
        if settings.location.usesInstanceRole { return try instance() }
        // The URL's profile wins over the variables.
        let usesVariables = settings.location.profile == nil
        if usesVariables, let key = try keyInVariables() { return key }
        if let role = try assumedRole(of: profiles.name, depth: 1) { return role }
        if let source = try ownSource(of: profiles.name, usesVariables: usesVariables) { return source }
        guard usesVariables, profiles.ownName == nil else { throw missing(profiles.name) }
        if let container = try container() { return container }
        throw StoreError(
            .noCredentials,
            "no credentials were found; specify --credentials-file, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                + "or add auth=instance to the URL to use the EC2 instance role")
    }

    // MARK: Profiles

    /// The role of a profile that has `role_arn` without a web identity.
    private func assumedRole(of name: String, depth: Int) throws(StoreError) -> CredentialSource? {
        let values = profiles.values(of: name)
        guard let arn = values["role_arn"], values["web_identity_token_file"] == nil else { return nil }
        guard values["mfa_serial"] == nil else { throw unsupported("mfa_serial", in: name) }
        guard depth <= Self.maxChainedRoles else { throw refusal(name, "is part of a source_profile loop") }
        let source: CredentialSource?
        switch (values["source_profile"], values["credential_source"]) {
        case (let other?, nil):
            // A source with a key is the end of the chain, also if it has a role. So a profile can be its own source.
            let hasKey = profiles.values(of: other)["aws_access_key_id"] != nil
            let role = hasKey ? nil : try assumedRole(of: other, depth: depth + 1)
            source = role == nil ? try ownSource(of: other, usesVariables: false) : role
            guard source != nil else { throw missing(other) }
        case (nil, "Environment"?): source = try keyInVariables()
        case (nil, "EcsContainer"?): source = try container()
        case (nil, "Ec2InstanceMetadata"?):
            source = profiles.variable("AWS_EC2_METADATA_DISABLED")?.lowercased() == "true" ? nil : try instance()
        default:
            throw refusal(name, "needs either source_profile, or the credential_source Environment, EcsContainer or Ec2InstanceMetadata")
        }
        guard let source else { throw refusal(name, "has a credential_source that is not set up, or is disabled") }
        var role = try role(arn, session: values["role_session_name"])
        (role.externalID, role.seconds) = (values["external_id"], values["duration_seconds"].flatMap { Int($0) })
        return .role(role, source: source)
    }

    /// A source of the profile that needs no other credentials.
    private func ownSource(of name: String, usesVariables: Bool) throws(StoreError) -> CredentialSource? {
        let values = profiles.values(of: name)
        func setting(_ name: String) -> String? { (usesVariables ? profiles.variable("AWS_" + name.uppercased()) : nil) ?? values[name] }
        func refuse(_ names: String...) throws(StoreError) {
            if let found = names.first(where: { values[$0] != nil }) { throw unsupported(found, in: name) }
        }
        func key(in file: ProfileFile) throws(StoreError) -> CredentialSource? {
            guard let section = file.sections[name], section["aws_access_key_id"] != nil else { return nil }
            do { return .fixed(try StoreCredentials(section: section)) } catch { throw refusal(name, "has no credentials: \(error)") }
        }
        if let file = setting("web_identity_token_file") {
            guard let arn = setting("role_arn") else {
                throw StoreError(.noCredentials, "a web identity is set, but AWS_ROLE_ARN is not, and the profile has no role_arn")
            }
            return .webIdentity(try role(arn, session: setting("role_session_name")), tokenFile: file)
        }
        if let failure = profiles.failure { throw failure }
        try refuse("sso_account_id", "sso_role_name")
        if let key = try key(in: profiles.credentials) { return key }
        try refuse("login_session")
        if let command = values["credential_process"] { return try program(command, of: name) }
        if let key = try key(in: profiles.config) { return key }
        try refuse("sso_session", "sso_start_url")
        return nil
    }

    private func program(_ command: String, of name: String) throws(StoreError) -> CredentialSource {
        // A client of the admin API chooses the URL, and must not choose which program a node runs.
        guard profiles.name == profiles.ownName ?? "default" else {
            throw refusal(profiles.name, "uses credential_process, so a URL cannot select it; select the profile with AWS_PROFILE")
        }
        guard let words = shellWords(command), !words.isEmpty else {
            throw refusal(name, "has a credential_process with an unclosed quote")
        }
        return .program(words, profile: name)
    }

    private func role(_ arn: String, session: String?) throws(StoreError) -> CredentialSource.Role {
        let (service, region) = try settings.tokenService()
        return CredentialSource.Role(service: service, region: region, arn: arn, session: session ?? "kingbus")
    }

    private func refusal(_ name: String, _ reason: String) -> StoreError { StoreError(.noCredentials, "the profile \(name) \(reason)") }

    private func unsupported(_ setting: String, in name: String) -> StoreError {
        refusal(name, "uses \(setting), which is not supported; `aws configure export-credentials --format env` prints its key")
    }

    private func missing(_ name: String) -> StoreError {
        StoreError(
            .noCredentials, "\(profiles.credentialsPath ?? "~/.aws/credentials") has no profile \(name) with an access key and its secret")
    }

    // MARK: The machine

    private func keyInVariables() throws(StoreError) -> CredentialSource? {
        guard let id = profiles.variable("AWS_ACCESS_KEY_ID") else { return nil }
        guard let secret = profiles.variable("AWS_SECRET_ACCESS_KEY") else {
            throw StoreError(.noCredentials, "AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not")
        }
        let token = profiles.variable("AWS_SECURITY_TOKEN") ?? profiles.variable("AWS_SESSION_TOKEN")
        return .fixed(try StoreCredentials(accessKeyID: id, secretAccessKey: secret, sessionToken: token))
    }

    private func container() throws(StoreError) -> CredentialSource? {
        let relative = profiles.variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI").map {
            "http://\(Self.agentHosts[0])/\($0.trimmingPrefix("/"))"
        }
        guard let text = relative ?? profiles.variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") else { return nil }
        let endpoint = try Endpoint(text, from: "AWS_CONTAINER_CREDENTIALS_FULL_URI")
        guard !endpoint.isInsecure || Self.agentHosts.contains(endpoint.address.host) else {
            throw StoreError(.invalidSetting, "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https for a remote host")
        }
        guard let file = profiles.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") else {
            return .container(endpoint, authorization: profiles.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"))
        }
        return .container(endpoint, authorization: trimmed(try readSmallFile(file, failure: .noCredentials)[...]))
    }

    private func instance() throws(StoreError) -> CredentialSource {
        let usesIPv6 =
            profiles.setting("ec2_metadata_service_endpoint_mode").map { $0.lowercased() == "ipv6" } ?? profiles.isOn("imds_use_ipv6")
        let text = profiles.setting("ec2_metadata_service_endpoint") ?? (usesIPv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254")
        return .instance(try Endpoint(text, from: "AWS_EC2_METADATA_SERVICE_ENDPOINT"))
    }
}
