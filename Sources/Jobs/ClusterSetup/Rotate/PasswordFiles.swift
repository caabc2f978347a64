import Terminal

/// The files that have the password of one account of Kingbus. `bypass` reads each server's own file, so a rotation must reach them all.
struct PasswordFiles {
    /// The files that get the new password, each once. The first one gets it before any server does.
    private(set) var updated: [String] = []
    /// The files that keep the old password, because another account needs it.
    private(set) var shared: [String] = []

    /// - Parameters:
    ///   - named: the file of `--password-file`, or else the cluster's `password-file`.
    ///   - listed: see ``ClusterFile/passwordFiles``.
    init(of user: String, named: String?, listed: [(user: String, path: String)]) {
        let ofOthers = Set(listed.filter { $0.user != user }.map { TextFile.absolute($0.path) })
        let own = listed.filter { $0.user == user }.map(\.path)
        var seen: Set<String> = []
        for path in [named].compactMap(\.self) + own where seen.insert(TextFile.absolute(path)).inserted {
            if ofOthers.contains(TextFile.absolute(path)) { shared.append(path) } else { updated.append(path) }
        }
        // The cluster's `password-file` may belong only to other accounts.
        shared.removeAll { !own.map(TextFile.absolute).contains(TextFile.absolute($0)) }
    }
}
