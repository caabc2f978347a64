import ArgumentParser
import ClusterAPI
import Common
import Glibc
import LogFormat
import NodeBase
import Terminal

struct InstallCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "install",
        abstract: "Installs the files of this machine's node or proxy from a bundle that kingbus-ctl init has made.",
        discussion: """
            The files go to /etc/kingbus/CLUSTER/, and the node will keep its log in /var/lib/kingbus-CLUSTER/. If the node is installed \
            already, only its certificate is replaced, so that changed options and secrets stay. A node without a read token gets that, too.

            client.bundle is for the machines of the application. It has what kingbus-ctl proxy needs.

            EXAMPLES
              sudo kingbus-node install kb1.bundle
              sudo systemctl enable --now kingbus@shop
              sudo kingbus-node install client.bundle
              sudo systemctl enable --now kingbus-proxy@shop
            """
    )

    /// The user that the service runs as.
    private static let user = "kingbus"
    private static let readTokenOption = "admin-read-token-file"

    @Argument(help: "The file for this machine.", completion: .file(extensions: ["bundle"]))
    var bundle: String

    @Option(help: ArgumentHelp("Put this folder before both paths, to run a node or proxy without the service.", valueName: "folder"))
    var prefix: String?

    func run() throws {
        do { print(try install(), terminator: "") } catch {
            writeToStandardError(UsageText.ofProcess.withoutPasswords("kingbus-node: \(error)\n"))
            throw ExitCode.failure
        }
    }

    /// Each file is replaced as a whole, and the options come last. So a run that was killed can be repeated.
    ///
    /// - Returns: the text for the user.
    private func install() throws -> String {
        let bundle = try read()
        if let prefix { try TextFile.makeFolder(prefix, mode: 0o700) }
        let root = prefix.map(TextFile.absolute) ?? ""
        let folder = "\(root)\(NodeBundle.folder)/\(bundle.cluster)"
        func path(_ file: NodeBundle.File) -> String { "\(folder)/\(file.rawValue)" }
        let (options, name) = ("\(folder)/kingbus.yaml", bundle.options["name"] ?? "")
        let present = try TextFile.read(options)
        if let authority = try TextFile.read(path(.authority)), authority != bundle.files[NodeBundle.File.authority.rawValue] {
            throw NodeError(
                "\(folder) has the files of another cluster with this name; if that one is gone, remove the folder and its log first")
        }
        if !bundle.isForClient, let other = present?.firstMatch(of: /(?m)^name: *"?([^"\s]+)/)?.1, other != name {
            throw NodeError("this machine has the node \(other) of \(bundle.cluster), and the bundle is for \(name)")
        }
        try TextFile.makeFolder(folder, mode: 0o700)
        try giveToService(folder)
        // A machine without a node has nothing that a person may have changed, so it follows the bundle.
        let replaced: [NodeBundle.File] = present == nil ? [.certificate, .key, .readToken] : [.certificate, .key]
        for file in NodeBundle.File.allCases {
            guard let content = bundle.files[file.rawValue] else { continue }
            if replaced.contains(file) || access(path(file), F_OK) != 0 { try TextFile.write(content, to: path(file), mode: 0o600) }
            try giveToService(path(file))
        }
        if present == nil || access("\(folder)/ctl.yaml", F_OK) != 0 {
            let token: NodeBundle.File = bundle.isForClient ? .readToken : .token
            let text = "admin: \(bundle.admin.joined(separator: ","))\ntoken-file: \(token.rawValue)\ntls-ca: ca.pem\n"
            try TextFile.write(text, to: "\(folder)/ctl.yaml", mode: 0o644)
            try giveToService("\(folder)/ctl.yaml")
        }
        guard !bundle.isForClient else { return clientText(bundle, folder) }
        let hasReadToken = bundle.files[NodeBundle.File.readToken.rawValue] != nil
        var note = ""
        if let present {
            if hasReadToken { note = try addReadToken(path(.readToken), to: present, at: options, cluster: bundle.cluster) }
        } else {
            var paths = [
                "data-dir": "\(root)/var/lib/kingbus-\(bundle.cluster)", "secret-file": path(.secret), "admin-token-file": path(.token),
                "replica-password-file": path(.replicaPassword), "peer-tls-ca": path(.authority), "admin-tls-ca": path(.authority),
                "peer-tls-cert": path(.certificate), "admin-tls-cert": path(.certificate), "mysql-tls-cert": path(.certificate),
                "peer-tls-key": path(.key), "admin-tls-key": path(.key), "mysql-tls-key": path(.key),
            ]
            if hasReadToken { paths[Self.readTokenOption] = path(.readToken) }
            if prefix != nil { try TextFile.makeFolder("\(root)/var/lib", mode: 0o755) }
            let lines = bundle.options.merging(paths) { $1 }.sorted { $0.key < $1.key }.map { "\($0.key): \(Self.quoted($0.value))\n" }
            try TextFile.write("# Options of kingbus-node, without their dashes.\n" + lines.joined(), to: options, mode: 0o644)
        }
        try giveToService(options)
        let start =
            prefix == nil ? "sudo systemctl enable --now kingbus@\(bundle.cluster)" : "kingbus-node --config \(ShellText.word(options))"
        return "the node \(name) of \(bundle.cluster) is installed in \(folder)\n"
            + (present == nil ? "start it with: \(start)\n" : "only its certificate was replaced; a running node loads it by itself\n")
            + note
    }

    /// Lets a node of release 0.6.0 accept the read token, unless it has one of its own.
    ///
    /// - Returns: what the user must do; empty if the node accepts the token already.
    private func addReadToken(_ token: String, to text: String, at path: String, cluster: String) throws -> String {
        let line = "\(Self.readTokenOption): \(Self.quoted(token))"
        if let own = text.split(whereSeparator: \.isNewline).first(where: { $0.hasPrefix("\(Self.readTokenOption):") }) {
            return own == line ? "" : "it keeps its own \(Self.readTokenOption), so proxies need that token\n"
        }
        try TextFile.write(text + (text.last?.isNewline == false ? "\n" : "") + line + "\n", to: path, mode: 0o644)
        let reload = prefix == nil ? "sudo systemctl reload kingbus@\(cluster)" : "SIGHUP"
        return "it has also got the read token for proxies, and accepts it after: \(reload)\n"
    }

    private func clientText(_ bundle: NodeBundle, _ folder: String) -> String {
        let start =
            prefix == nil
            ? "sudo systemctl enable --now kingbus-proxy@\(bundle.cluster)"
            : "kingbus-ctl proxy --admin \(ShellText.word(bundle.admin.joined(separator: ","))) "
                + "--token-file \(ShellText.word("\(folder)/read-token")) --tls-ca \(ShellText.word("\(folder)/ca.pem"))"
        return "the files for a proxy of \(bundle.cluster) are installed in \(folder)\nstart it with: \(start)\n"
    }

    private func read() throws -> NodeBundle {
        guard let text = try TextFile.read(bundle) else { throw NodeError("\(bundle) does not exist") }
        guard let found = try? JSON.decode(NodeBundle.self, from: Array(text.utf8)), ClusterSettings.isName(found.cluster),
            found.requiredFiles.allSatisfy({ found.files[$0.rawValue] != nil }), !found.files.values.contains(""),
            found.options.allSatisfy({ $0.key.wholeMatch(of: /[a-z-]+/) != nil && $0.value.onOneLine == $0.value })
        else { throw NodeError("\(bundle) is not a complete bundle of kingbus-ctl init; copy it again") }
        guard found.format == NodeBundle.currentFormat else { throw NodeError("\(bundle) was made by a newer release; install that one") }
        return found
    }

    private static func quoted(_ value: String) -> String {
        value.wholeMatch(of: /[\w\/][\w\/.,:=-]*\w/) != nil
            ? value : "\"\(value.escaping(["\\": "\\\\", "\"": "\\\""]))\""
    }

    private func giveToService(_ path: String) throws(NodeError) {
        guard prefix == nil, let account = getpwnam(Self.user)?.pointee else { return }
        guard lchown(path, account.pw_uid, account.pw_gid) == 0 else {
            throw NodeError("\(path) cannot be given to the user \(Self.user): \(String(cString: strerror(errno)))")
        }
    }
}
