import CZstd
import Foundation
import Testing

/// One run of a job with real servers. A file in `Recordings` has a line of JSON for each run, and is read with `zstd -dc`.
///
/// The runs stand in pairs. The first one began at a prepared site, and was killed after some changes. The second one repeated the command.
/// `IntegrationTests/Interruption` has seen that the site was right after each pair.
struct RecordedRun: Codable {
    var command: JobCommand
    var exchanges: [Exchange] = []
    /// The change before which it was killed; nil if it has ended.
    var unsent: Request?

    var changeCount: Int { exchanges.count { $0.request.kind == .change } }

    static func pairs(of job: String) throws -> [(first: RecordedRun, second: RecordedRun)] {
        let packed = [UInt8](
            try Data(contentsOf: URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Recordings/\(job).zst")))
        var text = [UInt8](repeating: 0, count: try #require(Int(exactly: ZSTD_getFrameContentSize(packed, packed.count))))
        let count = ZSTD_decompress(&text, text.count, packed, packed.count)
        try #require(count == text.count)
        let runs = try Data(text).split(separator: UInt8(ascii: "\n")).map { try JSONDecoder().decode(RecordedRun.self, from: $0) }
        return stride(from: 0, to: runs.count, by: 2).map { (runs[$0], runs[$0 + 1]) }
    }
}
