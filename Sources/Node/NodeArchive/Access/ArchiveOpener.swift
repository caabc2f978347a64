import Archive
import LogFormat
import NodeBase
import ObjectStore
import Synchronization

/// Gives every part of a node the store, the keys and the catalog of the archive. It needs only the secret file, so it works before consensus runs.
///
///     let catalog = try opener.catalog(settings, following: log.catalog.segment(beginningWith: settings.archivedBelow)?.startState)
///     defer { catalog.archive.store.cancel() }
///
/// Any thread may use it. It sends no request, but it may read a small file, such as the certificates that the URL names.
package final class ArchiveOpener: Sendable {
    typealias StoreFactory = @Sendable (StoreURL, StoreOptions) throws(StoreError) -> any ObjectStore

    /// The settings that decide how the archive is reached.
    struct Login: Hashable, Sendable {
        private let url: String
        private let sealedCredentials: [UInt8]
        private let sealedKeys: [[UInt8]]

        init(_ settings: ArchiveSettings) {
            (url, sealedCredentials, sealedKeys) = (settings.url, settings.sealedCredentials, settings.sealedKeys)
        }
    }

    private struct State {
        /// The connections of the last settings. Callers with earlier ones keep theirs until they release them.
        var opened: (login: Login, archive: ArchiveStore)?
        var isClosed = false
    }

    /// All requests of this node to the store, for metrics.
    package let requests: StoreRequests = StoreRequests()
    /// Readers note there which objects they could not use.
    package let damage: ArchiveDamage = ArchiveDamage()
    let sealer: Sealer
    private let makeStore: StoreFactory
    private let state = Mutex(State())

    package convenience init(sealer: Sealer) { self.init(sealer: sealer) { url, options throws(StoreError) in try url.open(options) } }

    init(sealer: Sealer, makeStore: @escaping StoreFactory) { (self.sealer, self.makeStore) = (sealer, makeStore) }

    /// The archive that the settings describe. Each call returns a handle of its own, which can be cancelled alone.
    ///
    /// - Parameter limits: nil for the store's usual ones.
    /// - Throws: ``ArchiveError``: `refused` if the URL cannot be used on this node, or a secret cannot be decrypted; `cancelled` after ``close()``.
    package func open(_ settings: ArchiveSettings, limits: StoreLimits? = nil) throws(ArchiveError) -> ArchiveStore {
        let login = Login(settings)
        let shared = try state.withLock { state throws(ArchiveError) in
            guard !state.isClosed else { throw ArchiveError(.cancelled, settings.url, "the node is stopping") }
            if let opened = state.opened, opened.login == login { return opened.archive }
            let archive = try connect(settings, limits: StoreLimits())
            state.opened = (login, archive)
            return archive
        }
        return ArchiveStore(store: shared.store.handle(limits: limits), keys: shared.keys)
    }

    /// The recorded segments, on a handle of their own. See ``open(_:limits:)``.
    ///
    /// - Parameter following: the start state of the local segment at `archivedBelow`, if the node has it.
    package func catalog(
        _ settings: ArchiveSettings, following: LogState?, limits: StoreLimits? = nil
    ) throws(ArchiveError) -> ArchiveCatalog {
        var catalog = try ArchiveCatalog(try open(settings, limits: limits), settings: settings)
        catalog.following = following
        return catalog
    }

    /// Ends the requests that are under way, and refuses new handles. It does not block.
    package func close() {
        state.withLock { state in
            state.opened?.archive.store.cancel()
            state = State(isClosed: true)
        }
    }

    /// Opens an archive with connections of its own, for settings that are not committed yet.
    package func connect(_ settings: ArchiveSettings, limits: StoreLimits) throws(ArchiveError) -> ArchiveStore {
        let keys = try keys(of: settings)
        let profile =
            settings.sealedCredentials.isEmpty
            ? nil : try unseal(settings.sealedCredentials, Sealer.archiveCredentialsLabel, "the credentials", settings)
        do throws(StoreError) {
            let credentials = try profile.map { text throws(StoreError) in
                try StoreCredentials(profileText: String(decoding: text, as: UTF8.self))
            }
            // Whether plain HTTP is wanted was asked when the URL was set.
            let options = StoreOptions(credentials: credentials, allowsPlainHTTP: true, limits: limits, requests: requests)
            return ArchiveStore(store: try makeStore(try StoreURL(parsing: settings.url), options), keys: keys)
        } catch { throw ArchiveError(error, settings.url) }
    }

    /// All keys or none: without the first one, objects would be written with a former key, or not be encrypted.
    func keys(of settings: ArchiveSettings) throws(ArchiveError) -> ArchiveKeys {
        guard !settings.sealedKeys.isEmpty else { return .none }
        let lines = try settings.sealedKeys.map { key throws(ArchiveError) in try unseal(key, Sealer.archiveKeyLabel, "the keys", settings)
        }
        do { return try ArchiveKeys(keyFile: Array(lines.joined(separator: [UInt8(ascii: "\n")]))) } catch {
            throw ArchiveError(.refused, settings.url, "the archive's encryption keys cannot be used: \(error)")
        }
    }

    private func unseal(_ sealed: [UInt8], _ label: String, _ what: String, _ settings: ArchiveSettings) throws(ArchiveError) -> [UInt8] {
        do { return try sealer.open(sealed, label: label) } catch {
            throw ArchiveError(
                .refused, settings.url,
                "\(what) cannot be decrypted: the secret file does not contain the secret that they were encrypted with")
        }
    }
}
