import Archive
import BinlogInput
import Common
import LogFormat
import LogStore
import NodeArchive
import NodeBase
import ObjectStore
import Terminal

/// The options of a recovery, and the way to its archive.
package struct RecoverRequest: Sendable {
    /// The store may be in the lost data centre, and an operator waits.
    private static let limits: StoreLimits = StoreLimits(idleMilliseconds: 10_000, retryMilliseconds: 5000)

    /// The same while the application has no primary. A store in the lost region must not hold up the question.
    private static let urgentLimits: StoreLimits = StoreLimits(idleMilliseconds: 4000, retryMilliseconds: 2000)

    /// The node's data directory.
    package let directory: String
    /// `--from-archive` and `--name`; nil if the directory must have a log, which names both.
    package var source: (url: String, name: String)?
    /// Nil if the command has no such options.
    package var access: ArchiveOptions?
    /// The key in the directory of the cluster that `-c` selects. It is used if neither the options nor the node's log have a key.
    package var clusterKeyFile: String?
    /// `--secret-file`.
    package var secretFile: String?
    /// Whether the cluster is a copy that only serves the log.
    package var isDetached: Bool = false
    /// Whether to begin with the archive's last pieces, whatever is before them.
    package var isAfterHole: Bool = false
    /// Whether to use the node's log if the archive cannot be read, or has another history.
    package var isForced: Bool = false
    /// Whether to use the node's log without a look at the archive.
    package var skipsArchive: Bool = false
    /// Whether the store gets only a few seconds to respond.
    package var isUrgent: Bool = false

    package init(directory typed: String) { directory = typed.count > 1 && typed.hasSuffix("/") ? String(typed.dropLast()) : typed }

    /// The node's secret file; nil if none is named or found.
    var foundSecretFile: String? {
        let places = [
            InstalledNode(directory: directory)?.secretFile, SecretLocation.standard(in: directory), SecretLocation.recorded(in: directory),
        ]
        return secretFile ?? places.compactMap(\.self).first { FileState($0) != nil }
    }

    /// Opens the archive with the files of the options. Without them, it uses the keys and the credentials that the node's log has sealed.
    ///
    /// - Parameter stored: the archive in the node's log.
    /// - Returns: the archive, and the credentials from `--credentials-file`; nil without an archive.
    func openArchive(stored: ArchiveSettings?) throws(ToolError) -> (store: ArchiveStore, credentials: StoreCredentials?)? {
        guard !skipsArchive, let url = source?.url ?? stored?.url else { return nil }
        var access = access
        if access?.keyFile == nil, stored?.sealedKeys.isEmpty != false { access?.keyFile = clusterKeyFile }
        // Whether plain HTTP is wanted was asked when the cluster's URL was set.
        if source == nil { access?.insecure = true }
        guard var settings = stored else { return try access?.login(at: url) }
        let (hasKeys, hasCredentials) = (access?.keyFile != nil, access?.credentialsFile != nil)
        let given = source != nil || hasKeys || hasCredentials ? try access?.login(at: url) : nil
        if hasKeys { settings.sealedKeys = [] }
        // The cluster's access key is not sent to another endpoint.
        if hasCredentials || !settings.isAt(url) { settings.sealedCredentials = [] }
        settings.url = url
        var sealed: ArchiveStore
        do throws(ToolError) { sealed = try connect(settings) } catch {
            // A restore also works after the secret was lost.
            if source != nil { return given }
            guard settings.sealedCredentials.isEmpty else { throw error }
            // The names of the objects show whether the archive is newer. Only then are the keys needed.
            settings.sealedKeys = []
            sealed = try connect(settings)
        }
        guard let given else { return (sealed, nil) }
        let store = ArchiveStore(store: hasCredentials ? given.store.store : sealed.store, keys: hasKeys ? given.store.keys : sealed.keys)
        return (store, given.credentials)
    }

    private func connect(_ settings: ArchiveSettings) throws(ToolError) -> ArchiveStore {
        let needsSecret = !settings.sealedKeys.isEmpty || !settings.sealedCredentials.isEmpty
        let sealer: Sealer
        do throws(NodeError) {
            sealer =
                needsSecret
                ? try Sealer(file: foundSecretFile ?? "\(directory)/secret", makesKey: false, dataDirectory: directory)
                : try InterimSecret().sealer
        } catch { throw ToolError(.failure, "its keys and credentials are encrypted with the node's secret, but \(error)") }
        do { return try ArchiveOpener(sealer: sealer).connect(settings, limits: isUrgent ? Self.urgentLimits : Self.limits) } catch {
            throw ToolError(error)
        }
    }
}

extension ArchiveSettings {
    /// Whether a URL names this archive's bucket and prefix, or its directory.
    func isAt(_ other: String) -> Bool {
        guard let own = try? StoreURL(parsing: url), let other = try? StoreURL(parsing: other) else { return false }
        return own.isSamePlace(as: other)
    }
}
