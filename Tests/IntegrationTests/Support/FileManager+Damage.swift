import Foundation
import Testing

extension FileManager {
    /// Changes bits of the byte in the middle of a file.
    func damage(_ path: String, flipping bits: UInt8 = 0x55) throws {
        let file = try FileHandle(forUpdating: URL(filePath: path))
        let middle = try file.seekToEnd() / 2
        try file.seek(toOffset: middle)
        let byte = try #require(try file.read(upToCount: 1)?.first)
        try file.seek(toOffset: middle)
        try file.write(contentsOf: [byte ^ bits])
        try file.close()
    }
}
