import Archive
import Common
import LogFormat
import NodeBase
import ObjectStore

/// What `archive set` asks for. A value that is nil stays as it is.
package struct ArchiveOrder: Sendable {
    package static let intervalMilliseconds: ClosedRange<UInt64> = 100...3_600_000

    /// Required if the cluster has no archive.
    package var url: StoreURL?
    /// `.some(nil)` removes the stored ones.
    package var credentials: StoreCredentials??
    /// The first one encrypts from now on. The cluster keeps its earlier keys.
    package var keys: ArchiveKeys?
    package var intervalMilliseconds: UInt64?
    /// In seconds; `.some(nil)` for no limit.
    package var retainAge: UInt64??
    /// `.some(nil)` for no limit.
    package var retainBytes: UInt64??
    package var whenFull: ArchiveSettings.WhenFull?
    /// In bytes a second.
    package var checkRate: UInt64?
    /// Whether to forget the archived segments, and begin a new timeline with the nodes' log.
    package var isNew: Bool = false
    /// Whether the URL may name an endpoint on another machine without TLS.
    package var allowsPlainHTTP: Bool = false

    package init(url: StoreURL? = nil) { self.url = url }

    func check() throws(ArchiveRefusal) {
        if let interval = intervalMilliseconds, !Self.intervalMilliseconds.contains(interval) {
            throw ArchiveRefusal(.invalid, "the interval cannot be \(interval) ms", hint: "Use a time from 1s to 1h.")
        }
        if url?.timeline != nil {
            throw ArchiveRefusal(.invalid, "a cluster chooses its timeline itself", hint: "Remove timeline= from the URL.")
        }
        if url?.isInsecure == true, !allowsPlainHTTP {
            throw ArchiveRefusal(
                .invalid, "the endpoint uses http, so others in the network could read and change the archive",
                hint: "Use https, or add --insecure.")
        }
    }

    /// Sets the URL and the secrets.
    ///
    /// - Throws: ``NodeError`` if the node does not have the cluster's secret; ``ArchiveRefusal`` if the keys are too many.
    func applyLogin(to settings: inout ArchiveSettings, _ opener: ArchiveOpener) throws {
        let sealer = opener.sealer
        if let url { settings.url = url.description }
        if let credentials {
            settings.sealedCredentials =
                try credentials.map { try sealer.seal(Array($0.profileText.utf8), label: Sealer.archiveCredentialsLabel) } ?? []
        }
        guard let keys else { return }
        // Keys that no secret opens any more are useless, as in a cluster that was restored without its secret file.
        settings.sealedKeys.removeAll { (try? sealer.open($0, label: Sealer.archiveKeyLabel)) == nil }
        let older = try opener.keys(of: settings)
        let all: ArchiveKeys
        do { all = try keys.keeping(older) } catch {
            throw ArchiveRefusal(.invalid, "\(error)", hint: "The cluster keeps its earlier keys, because older objects need them.")
        }
        let lines = all.keyFile.withBytes { Array($0) }.split(separator: UInt8(ascii: "\n"))
        settings.sealedKeys = try lines.map { try sealer.seal(Array($0), label: Sealer.archiveKeyLabel) }
    }

    func applyOptions(to settings: inout ArchiveSettings) {
        if let intervalMilliseconds { settings.intervalMilliseconds = intervalMilliseconds }
        if let retainAge { settings.retainAge = retainAge }
        if let retainBytes { settings.retainBytes = retainBytes }
        if let whenFull { settings.whenFull = whenFull }
        if let checkRate { settings.checkRate = checkRate }
    }
}
