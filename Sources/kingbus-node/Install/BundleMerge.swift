import ClusterAPI

/// Decides what a bundle changes in the files of a machine. It is a value without IO.
///
/// A file follows the bundle only if the bundle knows its content as a former one. So neither an old bundle nor a colleague's old folder
/// brings back a token or an authority, and a file that a person has changed stays.
struct BundleMerge {
    let bundle: NodeBundle
    /// Whether a person wants the bundle's tokens and password in any case.
    let isForced: Bool

    /// Whether the bundle belongs to the cluster of a machine with this `ca.pem`.
    func fits(authority present: String) -> Bool {
        let own = NodeBundle.certificates(in: bundle[.authority] ?? "")
        return NodeBundle.certificates(in: present).contains { own.contains($0) || bundle.replaces($0) }
    }

    /// The content that a file should have.
    ///
    /// - Returns: nil if the bundle does not have the file.
    func content(of file: NodeBundle.File, present: String?) -> String? {
        guard let new = bundle[file], let present else { return bundle[file] }
        let (own, had) = (NodeBundle.parts(of: file, in: new), NodeBundle.parts(of: file, in: present))
        let parts: [String]
        switch file {
        case .certificate, .key: return new
        case .token, .readToken, .replicaPassword: return own != had && (isForced || had.contains(where: bundle.replaces)) ? new : present
        case .authority:
            // The others in the bundle may be authorities that this machine has given up already.
            parts = own.prefix(1).filter { !had.contains($0) } + had.filter { !bundle.replaces($0) }
        case .secret:
            // The first line encrypts, and the log needs it until all nodes have the new one.
            guard let first = had.first, own.contains(first) || isForced else { return present }
            parts = own + had.filter { !own.contains($0) && ($0 == first || !bundle.replaces($0)) }
        }
        return parts == had ? present : parts.joined()
    }

    /// Whether a token, the password or the secret differs from the bundle's with this content.
    func differs(_ file: NodeBundle.File, content: String) -> Bool {
        ![.authority, .certificate, .key].contains(file)
            && NodeBundle.parts(of: file, in: content).first != NodeBundle.parts(of: file, in: bundle[file] ?? "").first
    }

    /// The text of a `ctl.yaml` with the bundle's nodes, unless a person has chosen the present ones.
    func addresses(in present: String) -> String {
        present.replacing(/(?m)^admin: (\S+)$/) { bundle.replaces(String($0.1)) ? "admin: \(bundle.addresses)" : String($0.0) }
    }
}
