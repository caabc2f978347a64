import FoundationEssentials
import Logging
import NodeBase

extension NodeConfiguration {
    /// Reads the files that a start reads, and changes nothing: `--check-config`.
    ///
    /// - Throws: ``NodeError`` for the first file that cannot be used.
    func checkFiles() throws {
        _ = try PortCredentials(self)
        for warning in try checkSecretModes(corrects: false) { LineLogHandler.report("warning: \(warning)", at: .warning) }
        let files = FileManager.default
        // A node that is alone creates the key if it is missing.
        if !isAlone || files.fileExists(atPath: secretFile) { _ = try Sealer(file: secretFile, makesKey: false) }
        if seeds, !files.fileExists(atPath: dataDirectory + "/identity") { try checkReplicaUser() }
    }
}
