import Foundation

/// The files that the programs of earlier releases have written. `Tests/Fixtures/README.md` describes them.
package enum ReleasedFiles {
    private struct UnpackError: Error {
        let release: String
    }

    /// The releases whose fixtures have a cluster directory, an installed host and the state file of a proxy.
    package static let releasesWithSite: [String] = ["0.7.0", "0.8.0"]
    /// The directory in which the programs ran. Absolute paths in the fixtures begin with it.
    package static let originalRoot: String = "/srv/example"

    /// Unpacks the fixture of a release into a new temporary directory.
    package static func unpack(_ release: String) throws -> TemporaryFolder {
        let fixture = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .appending(path: "Fixtures/\(release).tar.gz")
        let folder = try TemporaryFolder()
        let tar = Process()
        tar.executableURL = URL(filePath: "/usr/bin/env")
        tar.arguments = ["tar", "--no-same-owner", "-xmzf", fixture.path(percentEncoded: false), "-C", folder.path]
        try tar.run()
        tar.waitUntilExit()
        guard tar.terminationStatus == 0 else { throw UnpackError(release: release) }
        return folder
    }
}
