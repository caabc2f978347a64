import Common
import Terminal
import TestSupport
import Testing

@Suite struct PasswordInputTests {
    @Test(
        "a password is the first line of its file, in every encoding",
        arguments: [[], [0xef, 0xbb, 0xbf], [0xff, 0xfe]] as [[UInt8]])
    func firstLine(mark: [UInt8]) throws {
        let text = "password\r\nMüller €😀"
        let bytes = mark.count == 2 ? text.utf16.flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] } : Array(text.utf8)
        let folder = try TemporaryFolder()
        let path = try folder.write(mark + bytes)
        #expect(try PasswordInput.read(file: path).withBytes { String(decoding: $0, as: UTF8.self) } == "password")
    }

    @Test(arguments: [Array(" a b \t".utf8), [0x4d, 0xfc, 0x6c], Array("a\u{2028}b\u{c}#".utf8)], ["", "\n", "\r\n", "\rmore"])
    func `every byte of the first line is a part of the password`(password: [UInt8], end: String) throws {
        let folder = try TemporaryFolder()
        #expect(try PasswordInput.read(file: folder.write(password + end.utf8)) == SecretBytes(password))
    }

    @Test("an empty first line is not a password")
    func empty() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write([0xef, 0xbb, 0xbf, 0x0a, 0x61])
        #expect(throws: PasswordFileError.self) { try PasswordInput.read(file: path) }
    }
}
