import Common
import Foundation
import Testing

@testable import NodeBase

@Suite struct SealerTests {
    private let key = [UInt8](repeating: 7, count: Sealer.keyBytes)

    private func withFolder(_ body: (String) throws -> Void) throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-sealer-\(UInt32.random(in: .min ... .max))").path
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try body(folder)
    }

    @Test(arguments: [0, 1, 15, 16, 17, 4000]) func `sealed bytes can be opened`(count: Int) throws {
        let sealer = Sealer(key: key)
        let plain = [UInt8](repeating: 0x61, count: count)
        let sealed = try sealer.seal(plain, label: "a")
        #expect(sealed.count == count + 28)
        #expect(try sealer.open(sealed, label: "a") == plain)
        #expect(try sealer.seal(plain, label: "a") != sealed)
    }

    @Test func `sealed bytes cannot be opened with another key or label, or if they are damaged`() throws {
        let sealed = try Sealer(key: key).seal(Array("secret".utf8), label: "user:a")
        #expect(throws: NodeError.self) { try Sealer(key: [UInt8](repeating: 8, count: Sealer.keyBytes)).open(sealed, label: "user:a") }
        #expect(throws: NodeError.self) { try Sealer(key: self.key).open(sealed, label: "user:b") }
        for index in sealed.indices {
            var damaged = sealed
            damaged[index] ^= 1
            #expect(throws: NodeError.self) { try Sealer(key: self.key).open(damaged, label: "user:a") }
        }
        for count in 0..<sealed.count {
            #expect(throws: NodeError.self) { try Sealer(key: self.key).open(Array(sealed.prefix(count)), label: "user:a") }
        }
    }

    @Test func `a key file is created once, for its owner only, and then read`() throws {
        try withFolder { folder in
            let path = folder + "/secret"
            let sealed = try Sealer(file: path).seal([1, 2, 3], label: "a")
            let mode = try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
            #expect(mode == 0o600)
            #expect(try Sealer(file: path).open(sealed, label: "a") == [1, 2, 3])
        }
    }

    @Test func `a missing key file is not replaced by a new key`() throws {
        try withFolder { folder in
            let path = folder + "/secret"
            let error = #expect(throws: NodeError.self) { try Sealer(file: path, makesKey: false) }
            #expect(error?.description.contains("is missing") == true)
            let files = try FileManager.default.contentsOfDirectory(atPath: folder)
            #expect(files == [])
        }
    }

    @Test func `a key file that was removed after the start does not prevent a reload, but a wrong one does`() throws {
        try withFolder { folder in
            let path = folder + "/secret"
            #expect(try KeyFile.reread(path) == nil)
            let keys = try KeyFile.read(path, makesKey: true)
            #expect(try KeyFile.reread(path) == keys)
            try Data("no secret".utf8).write(to: URL(filePath: path))
            #expect(throws: NodeError.self) { try KeyFile.reread(path) }
        }
    }

    @Test func `a key file that has no key is refused`() throws {
        try withFolder { folder in
            let path = folder + "/secret"
            func write(_ text: String) throws {
                try text.write(toFile: path, atomically: false, encoding: .utf8)
            }
            let digits = String(repeating: "0a", count: Sealer.keyBytes)
            for text in ["", "0a", digits + "0", digits + "0a", String(repeating: "zz", count: Sealer.keyBytes), digits + "\n\n0a"] {
                try write(text)
                #expect(throws: NodeError.self, "\(text)") { try Sealer(file: path) }
            }
            try write(digits + "\n")
            #expect(throws: Never.self) { try Sealer(file: path) }
            try write(String(repeating: digits + "\n", count: 100))
            #expect(throws: NodeError.self) { try Sealer(file: path) }
        }
    }

    @Test func `a key file can have several secrets, however it was saved`() throws {
        let (one, two) = (String(repeating: "0a", count: Sealer.keyBytes), String(repeating: "F9", count: Sealer.keyBytes))
        let keys = [SecretKey(Array(repeating: 0x0a, count: Sealer.keyBytes)), SecretKey(Array(repeating: 0xf9, count: Sealer.keyBytes))]
        for text in [
            "\(one)\n\(two)", "\(one)\r\n\(two)\r\n", "\n\n  \(one) \t\n \n\(two)\n\n", "\u{feff}\(one)\r\n\u{feff}\(two)",
            "\(one)\n\(two)\n\(one)\n",
        ] {
            #expect(KeyFile.keys(in: Array(text.utf8)) == keys, "\(text)")
        }
        let wide = try #require("\(one)\r\n\(two)\r\n".data(using: .utf16))
        #expect(KeyFile.keys(in: SavedText.utf8(wide)) == keys)
        for text in ["\(one) \(two)", "\(one)\n# \(two)", "\(one)\n\(two.dropLast())", "+a" + one.dropFirst(2), " \r\n"] {
            #expect(KeyFile.keys(in: Array(text.utf8)) == nil, "\(text)")
        }
        let many = (0...KeyFile.maxKeys).map { KeyFile.hexadecimal([UInt8](repeating: UInt8($0), count: Sealer.keyBytes)) }
        #expect(KeyFile.keys(in: Array(many.dropLast().joined(separator: "\n").utf8))?.count == KeyFile.maxKeys)
        #expect(KeyFile.keys(in: Array(many.joined(separator: "\n").utf8)) == nil)
    }
}
