import Archive
import ClusterAPI
import LogFormat
import NodeBase
import ObjectStore

/// How a restored cluster logs in to the store: in the way that the user has named for the restore. The archived key may be revoked by now, or
/// allow more than a copy should.
struct RestoredLogin {
    /// The new value of ``ArchiveSettings/sealedCredentials``; nil if the archived one stays.
    private(set) var sealed: [UInt8]? = []
    /// The URL with the region and the endpoint of the credentials file, which the node does not get; nil without such a file.
    private(set) var completedURL: String?
    /// Whether the key that is stored expires.
    private(set) var isTemporary = false
    /// What the user must do or know after the start. A second line is a command.
    private(set) var nextStep: String?

    /// - Parameters:
    ///   - credentials: those of `--credentials-file`.
    ///   - url: where the archive was read.
    ///   - secretFile: the new node's; nil if there is none yet.
    /// - Throws: ``ClusterError`` if the credentials must be encrypted, and the secret file cannot be used.
    init(
        _ credentials: StoreCredentials?, at url: String, archived: ArchiveSettings?, isDetached: Bool, secretFile: String?
    ) throws(ClusterError) {
        guard let url = try? StoreURL(parsing: url), case .s3 = url.place else { return }
        completedURL = credentials.flatMap { try? url.completed(by: $0) }?.description
        let isSame = !isDetached && archived.flatMap { try? StoreURL(parsing: $0.url) }?.isSamePlace(as: url) == true
        if let credentials, let secretFile {
            do throws(NodeError) {
                let sealer = try Sealer(file: secretFile, makesKey: false)
                sealed = try sealer.seal(Array(credentials.profileText.utf8), label: Sealer.archiveCredentialsLabel)
            } catch { throw ClusterError(.failure, "\(error)") }
            isTemporary = credentials.sessionToken != nil
        } else if credentials != nil {
            // The old secret file may be copied later, and then the archived key is better than none.
            if isSame { sealed = nil }
            nextStep =
                "There was no secret file to encrypt the access key with. Give it to the running node:\n"
                + "kingbus-ctl archive set --credentials-file FILE"
        } else if let archived, !archived.sealedCredentials.isEmpty, url.namedLogin == nil {
            if isSame { sealed = nil }
            nextStep =
                (isSame
                    ? "The node uses the access key that the lost cluster had stored."
                    : "The node finds its credentials as this command did.")
                + " To give it another key:\nkingbus-ctl archive set --credentials-file FILE"
        }
    }
}
