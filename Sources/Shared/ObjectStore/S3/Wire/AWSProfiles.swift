import Glibc

/// The variables and the two files in which AWS's tools find their settings, as they were at one moment.
struct AWSProfiles: Sendable {
    /// The profile that the environment selects, if any.
    let ownName: String?
    /// The profile in use.
    let name: String
    let credentialsPath: String?
    private(set) var credentials = ProfileFile()
    private(set) var config = ProfileFile()
    /// Why a file that exists counts as empty.
    private(set) var failure: StoreError?
    private let environment: @Sendable (String) -> String?

    /// - Parameters:
    ///   - name: the URL's profile.
    ///   - readsPipes: a pipe can be read only once, so it is left for the search for credentials.
    init(name: String?, options: StoreOptions, readsPipes: Bool) {
        func variable(_ name: String) -> String? { options.environment(name).flatMap { $0.isEmpty ? nil : $0 } }
        func path(_ text: String) -> String? { text.hasPrefix("~/") ? variable("HOME").map { $0 + text.dropFirst() } : text }
        environment = options.environment
        ownName = variable("AWS_DEFAULT_PROFILE") ?? variable("AWS_PROFILE")
        self.name = name ?? ownName ?? "default"
        credentialsPath = path(variable("AWS_SHARED_CREDENTIALS_FILE") ?? "~/.aws/credentials")
        config = read(path(variable("AWS_CONFIG_FILE") ?? "~/.aws/config"), readsPipes)
        if let given = options.credentials?.file {
            credentials = ProfileFile(sections: [self.name: given.sections["default"] ?? [:]], services: given.services)
        } else {
            credentials = read(credentialsPath, readsPipes)
        }
    }

    /// The values of a profile in both files. The file of credentials wins.
    func values(of name: String) -> [String: String] {
        (config.sections[name] ?? [:]).merging(credentials.sections[name] ?? [:]) { _, later in later }
    }

    /// A value of the profile in use.
    subscript(setting: String) -> String? { values(of: name)[setting] }

    /// An empty variable counts as none.
    func variable(_ name: String) -> String? { environment(name).flatMap { $0.isEmpty ? nil : $0 } }

    /// A setting that also has a variable, which wins: `AWS_CA_BUNDLE` for `ca_bundle`.
    func setting(_ name: String) -> String? { variable("AWS_" + name.uppercased()) ?? self[name] }

    func isOn(_ name: String) -> Bool { setting(name)?.lowercased() == "true" }

    /// The address that is configured for `s3` or `sts`; nil for that of AWS.
    ///
    /// - Throws: `invalidSetting`
    func endpoint(of service: String) throws(StoreError) -> Endpoint? {
        guard !isOn("ignore_configured_endpoint_urls") else { return nil }
        for name in ["AWS_ENDPOINT_URL_" + service.uppercased(), "AWS_ENDPOINT_URL"] {
            if let text = variable(name) { return try Endpoint(text, from: name) }
        }
        if let section = self["services"] {
            guard let values = config.services[section] ?? credentials.services[section] else {
                throw StoreError(.invalidSetting, "the profile \(name) needs the section [services \(section)], which does not exist")
            }
            if let text = values[service + ".endpoint_url"] { return try Endpoint(text, from: "endpoint_url in [services \(section)]") }
        }
        guard let text = self["endpoint_url"] else { return nil }
        return try Endpoint(text, from: "endpoint_url of the profile")
    }

    private mutating func read(_ path: String?, _ readsPipes: Bool) -> ProfileFile {
        var status = stat()
        guard let path, stat(path, &status) == 0, readsPipes || status.st_mode & S_IFMT == S_IFREG else { return ProfileFile() }
        do { return ProfileFile(try readSmallFile(path, failure: .noCredentials)) } catch {
            failure = error
            return ProfileFile()
        }
    }
}

extension Endpoint {
    /// - Parameter source: the setting that has the text, for the error.
    /// - Throws: `invalidSetting`
    init(_ text: String, from source: String) throws(StoreError) {
        guard let endpoint = Endpoint(parsing: text) else {
            throw StoreError(.invalidSetting, "\(source) is not an address such as https://host:port")
        }
        self = endpoint
    }
}
