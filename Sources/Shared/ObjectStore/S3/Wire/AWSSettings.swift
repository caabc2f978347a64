import Common

/// Finds the region, the addresses and the credentials of a bucket: first in its URL, and then where botocore looks. It contacts nobody.
struct AWSSettings: Sendable {
    /// The domains of AWS by the beginning of a region, without and with IPv6 (botocore's `partitions.json`).
    private static let partitions: [(prefix: String, domain: String, dualStackDomain: String)] = [
        ("cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"), ("eusc-", "amazonaws.eu", "api.amazonwebservices.eu"),
        ("us-iso-", "c2s.ic.gov", "api.aws.ic.gov"), ("us-isob-", "sc2s.sgov.gov", "api.aws.scloud"),
        ("eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"), ("us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"),
    ]
    /// The regions that use the global address of STS with `sts_regional_endpoints = legacy`.
    private static let legacyRegions: Set<String> = [
        "ap-northeast-1", "ap-south-1", "ap-southeast-1", "ap-southeast-2", "ca-central-1", "eu-central-1", "eu-north-1", "eu-west-1",
        "eu-west-2", "eu-west-3", "sa-east-1", "us-east-1", "us-east-2", "us-west-1", "us-west-2",
    ]

    let location: S3Location
    let options: StoreOptions
    private let profiles: AWSProfiles

    init(location: S3Location, options: StoreOptions) {
        self.location = location
        self.options = options
        profiles = AWSProfiles(name: location.profile, options: options, readsPipes: false)
    }

    func region() throws(StoreError) -> String {
        let region =
            location.region ?? profiles.variable("AWS_REGION") ?? profiles.variable("AWS_DEFAULT_REGION") ?? profiles["region"]
            ?? "us-east-1"
        guard S3Location.isRegion(region) else {
            throw StoreError(.invalidSetting, "the region in AWS_REGION or in the profile is invalid; example: eu-central-1")
        }
        return region
    }

    /// The address of the bucket. An object's path is its path, a slash and the key.
    func bucketEndpoint() throws(StoreError) -> Endpoint {
        let given = try givenEndpoint()
        let style = style(at: given)
        var endpoint = if let given { try allowed(given) } else { try Endpoint("https://" + hostOfS3(style), from: "the region") }
        switch style {
        case .host: endpoint.address.host = location.bucket.lowercased() + "." + endpoint.address.host
        case .path: endpoint.path += "/" + location.bucket
        }
        return endpoint
    }

    /// The address of STS, and the region of its signatures. The URL's endpoint does not apply, so it never gets the tokens of a node.
    func tokenService() throws(StoreError) -> (Endpoint, region: String) {
        if let given = try profiles.endpoint(of: "sts") { return (try allowed(given), try region()) }
        let (region, domain, dualStackDomain) = try partition()
        let isDualStack = profiles.isOn("use_dualstack_endpoint")
        if profiles.setting("sts_regional_endpoints") == "legacy", Self.legacyRegions.contains(region), !usesFIPS, !isDualStack {
            return (try Endpoint("https://sts." + domain, from: "the region"), "us-east-1")
        }
        // In GovCloud, the usual address is the one for FIPS.
        let name = usesFIPS && (isDualStack || !region.hasPrefix("us-gov-")) ? "sts-fips" : "sts"
        return (try Endpoint("https://\(name).\(region).\(isDualStack ? dualStackDomain : domain)", from: "the region"), region)
    }

    /// The file with certificate authorities, if it is not the system's.
    var caFile: String? { location.caFile ?? profiles.setting("ca_bundle") }

    /// Reads the files again at each call, because other programs renew them.
    func credentialSource() throws(StoreError) -> CredentialSource {
        if let given = options.credentials, given.file != nil || !location.usesInstanceRole { return .fixed(given) }
        return try CredentialSearch(settings: self, profiles: AWSProfiles(name: location.profile, options: options, readsPipes: true))
            .source()
    }

    /// The location that reaches the same bucket without the profile.
    ///
    /// - Throws: `invalidSetting` if there is none.
    func completedLocation() throws(StoreError) -> S3Location {
        var completed = location
        if profiles["region"] != nil { completed.region = try region() }
        completed.endpoint = try givenEndpoint()
        guard completed.endpoint?.path.isEmpty ?? !(usesFIPS || usesDualStack || isAccelerated) else {
            throw StoreError(
                .invalidSetting, "the nodes would not use the endpoint that the credentials file selects; add endpoint= to the URL")
        }
        if profiles["s3.addressing_style"] != nil { completed.style = style(at: completed.endpoint) }
        if completed.endpoint?.usesTLS != false { completed.caFile = caFile }
        return completed
    }

    private var usesFIPS: Bool { profiles.isOn("use_fips_endpoint") }
    private var usesDualStack: Bool {
        profiles.isOn("use_dualstack_endpoint") || profiles["s3.use_dualstack_endpoint"]?.lowercased() == "true"
    }
    private var isAccelerated: Bool { profiles["s3.use_accelerate_endpoint"]?.lowercased() == "true" }

    private func givenEndpoint() throws(StoreError) -> Endpoint? {
        location.endpoint == nil ? try profiles.endpoint(of: "s3") : location.endpoint
    }

    private func style(at given: Endpoint?) -> S3Location.Style {
        // A certificate for *.s3.… does not cover a name with more dots, and a host's name has no capitals or underscores.
        let fitsHost = location.bucket.allSatisfy { $0.isLowercase || $0.isNumber || $0 == "-" }
        let isIPAddress = given.map { $0.address.host.contains(":") || $0.address.host.allSatisfy { $0.isNumber || $0 == "." } } ?? false
        let wanted = profiles["s3.addressing_style"]
        return location.style ?? (fitsHost && !isIPAddress && (wanted == "virtual" || given == nil && wanted != "path") ? .host : .path)
    }

    private func hostOfS3(_ style: S3Location.Style) throws(StoreError) -> String {
        let (region, domain, _) = try partition()
        let stack = usesDualStack ? ".dualstack" : ""
        guard !usesFIPS || !region.hasPrefix("cn-") else {
            throw StoreError(.invalidSetting, "use_fips_endpoint is not supported in China")
        }
        if isAccelerated {
            guard !usesFIPS, style == .host else {
                throw StoreError(
                    .invalidSetting, "use_accelerate_endpoint cannot be used with FIPS or with path-style addressing")
            }
            return "s3-accelerate\(stack).\(domain)"
        }
        let global = profiles.setting("s3_us_east_1_regional_endpoint") ?? profiles["s3.us_east_1_regional_endpoint"]
        if global == "legacy", region == "us-east-1", !usesFIPS, !usesDualStack { return "s3." + domain }
        return "s3\(usesFIPS ? "-fips" : "")\(stack).\(region).\(domain)"
    }

    private func partition() throws(StoreError) -> (region: String, domain: String, dualStackDomain: String) {
        let region = try region()
        guard !region.hasSuffix("-global"), !region.split(separator: "-").contains("fips") else {
            throw StoreError(
                .invalidSetting, "\(region) is not a real region; specify the bucket's region, and set AWS_USE_FIPS_ENDPOINT=true for FIPS")
        }
        let found = Self.partitions.first { region.hasPrefix($0.prefix) }
        return (region, found?.domain ?? "amazonaws.com", found?.dualStackDomain ?? "api.aws")
    }

    private func allowed(_ given: Endpoint) throws(StoreError) -> Endpoint {
        guard given.isInsecure, !options.allowsPlainHTTP else { return given }
        throw StoreError(.invalidSetting, "\(given) is a remote endpoint without TLS; use https, or allow this with --insecure")
    }
}
