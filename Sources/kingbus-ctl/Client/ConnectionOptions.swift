import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Glibc
import Job
import LogFormat
import Terminal

/// Options of every command: which cluster to ask, and how to print the answer.
struct ConnectionOptions: ParsableArguments {
    enum OutputFormat: String, ExpressibleByArgument, CaseIterable { case table, json }

    @Option(
        name: [.long, .customShort("c")],
        help: ArgumentHelp(
            """
            The cluster name, or its directory, such as ./shop. Selects the node addresses and the token; nodes of other clusters reject \
            the command. (default: KINGBUS_CLUSTER)
            """,
            valueName: "name"), completion: .custom(NameCompletion.clusters))
    var cluster: String?

    @Option(
        help: ArgumentHelp(
            """
            Admin addresses of nodes, tried in turn. (default: KINGBUS_ADMIN, or admin in ~/.config/kingbus/ctl.yaml, or \
            \(AdminClient.defaultEndpoint))
            """, valueName: "url,…"))
    var admin: String?

    @Option(
        help: ArgumentHelp("A file with the admin token. (default: KINGBUS_TOKEN_FILE, or token-file in ctl.yaml)", valueName: "file"))
    var tokenFile: String?

    @Option(
        help: ArgumentHelp(
            """
            A file with the CA that signs the certificates of the admin ports. (default: KINGBUS_CA, or tls-ca in ctl.yaml, or the CAs that \
            the system trusts)
            """, valueName: "file"))
    var tlsCa: String?

    @Option(
        name: [.long, .customShort("o", allowingJoined: true)], help: "Print the result as a table, or as the JSON that the API returns.")
    var output = OutputFormat.table

    @Option(help: ArgumentHelp("Log messages of this level and above to stderr.", valueName: "level"))
    var logLevel = LogLevel.notice

    func validate() throws {
        guard cluster.map({ ClusterSettings.isName($0) || $0.contains("/") }) != false else {
            throw ValidationError("a cluster name must have \(ClusterSettings.nameRule)")
        }
        guard let admin else { return }
        do throws(ToolError) { _ = try AdminClient.endpoints(parsing: admin) } catch { throw ValidationError(error.description) }
    }
}

extension ClusterAccess {
    /// Takes each value from the options, or else from the environment, or else from the configuration file.
    ///
    /// An empty value means none: `KINGBUS_CA= kingbus-ctl …` trusts the system's CAs, even if the file names another CA.
    ///
    /// - Parameters:
    ///   - installed: the folder into which `kingbus-node install` writes.
    ///   - workingDirectory: where another cluster would make the name ambiguous; nil if the user has not chosen the name.
    init(
        _ options: ConnectionOptions, environment: Environment = Environment(), installed: String = NodeBundle.folder,
        workingDirectory: String? = "."
    ) throws(ToolError) {
        self.init(endpoints: [])
        let clusters = KnownClusters(environment, installed: installed, workingDirectory: workingDirectory ?? ".")
        name = (options.cluster ?? environment["KINGBUS_CLUSTER"]).flatMap { $0.isEmpty ? nil : $0 }
        if let folder = name, folder.contains("/") {
            let file = try ClusterFile(in: folder)
            self = try file.access(with: options)
            name = file.name
            return
        }
        let known = name.flatMap { clusters.path(of: $0) }
        // The variables are for another cluster than the one that is named.
        let variables = known == nil ? environment : Environment(variables: [:])
        let admin = options.admin ?? variables["KINGBUS_ADMIN"]
        let token = options.tokenFile ?? variables["KINGBUS_TOKEN_FILE"]
        let authority = options.tlsCa ?? variables["KINGBUS_CA"]
        var file = ConfigurationFile()
        if admin == nil || token == nil || authority == nil, let path = known ?? ConfigurationFile.path(environment) {
            file = try ConfigurationFile(reading: path, home: environment["HOME"])
        }
        if let name, admin ?? file[.admin] == nil {
            let names = clusters.names
            throw ToolError(
                .usage, "the cluster \(name) is not registered on this host\(Similarity.question(name, among: names))",
                hint: "specify its directory, as in -c ./\(name), or register it with kingbus-ctl apply FILE"
                    + (names.isEmpty ? "" : "; registered clusters: \(Wording.list(names))"))
        }
        passwordFile = file[.passwordFile]
        if admin ?? file[.admin] == nil { (knownNames, isDefault) = (clusters.names, true) }
        endpoints = try AdminClient.endpoints(parsing: admin ?? file[.admin] ?? AdminClient.defaultEndpoint)
        if let name, options.admin == nil, workingDirectory != nil { try clusters.requireUnambiguous(name, nodes: endpoints) }
        // The file's token is only for the nodes that the file names. Another cluster must not get it.
        let named = try file[.admin].map { (text) throws(ToolError) in try AdminClient.endpoints(parsing: text) } ?? []
        let isForThese = named.isEmpty || endpoints.allSatisfy(named.contains)
        tokenFile = (token ?? (isForThese ? file[.tokenFile] : nil)).flatMap { $0.isEmpty ? nil : $0 }
        let ofReplicas = name.flatMap { known == nil ? nil : clusters.replicaPasswordFile(of: $0, in: file) }
        replicaPasswordFile = isForThese ? ofReplicas ?? file[.replicaPasswordFile] : nil
        isTokenWithheld = token == nil && !isForThese && file[.tokenFile] != nil
        self.authority = (authority ?? file[.authority]).flatMap { $0.isEmpty ? nil : $0 }
    }
}

extension ConnectionOptions {
    /// The options with a value that all commands have.
    static let commonNames = ["--admin", "--token-file", "--tls-ca", "--output", "-o", "--log-level", "--cluster", "-c"]

    /// The number of arguments that the option at the beginning takes; nil if there is none that all commands have.
    static func lengthOfOption(at arguments: ArraySlice<String>) -> Int? {
        guard let first = arguments.first else { return nil }
        if commonNames.contains(first) { return arguments.count > 1 ? 2 : nil }
        if commonNames.contains(where: { first.hasPrefix($0 + "=") }) || first.hasPrefix("-o") { return 1 }
        guard first == "--watch" || first.hasPrefix("--watch=") else { return nil }
        return arguments.dropFirst().first.flatMap(WatchInterval.init(parsing:)) != nil ? 2 : 1
    }
}
