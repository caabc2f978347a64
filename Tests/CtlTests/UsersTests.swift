import ArgumentParser
import ClusterAPI
import Common
import Foundation
import Testing

@testable import kingbus_ctl

@Suite struct UsersTests {
    @Test("the list shows who is connected, and until when an old password works")
    func list() {
        let users = [
            UserStatus(name: "repl", oldPasswordUntil: "2026-01-31T10:20:30Z", replicas: 2),
            UserStatus(name: "cdc", oldPasswordUntil: nil, replicas: 0),
        ]
        #expect(
            UsersAnswer(users: users).text == """
                USER  REPLICAS  OLD PASSWORD UNTIL
                repl  2         2026-01-31T10:20:30Z
                cdc   0         -

                """)
        #expect(UsersAnswer(users: []).text.hasPrefix("there are no users"))
    }

    @Test("a new password comes from a file, and is never shown")
    func password() throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "kingbus-users-\(UUID().uuidString)").path(percentEncoded: false)
        defer { try? FileManager.default.removeItem(atPath: path) }
        let command = try UsersCommand.Passwd.parse(["repl", "--password-file", path, "--keep-old", "1d"])
        #expect(command.keepOld?.seconds == 86_400)
        let mistake = #expect(throws: (any Error).self) { try UsersCommand.Passwd.parse(["repl", "--keep-old", "xx"]) }
        #expect(mistake.map { UsersCommand.Passwd.message(for: $0) }?.contains("specify a duration such as 90s, 12h or 1d") == true)
        try Data("s3cret\n".utf8).write(to: URL(filePath: path))
        var warnings: [String] = []
        #expect(try command.newPassword.read(for: "repl") { warnings.append($0) } == "s3cret")
        #expect(warnings.popLast()?.contains("can be guessed") == true)
        // MySQL counts bytes: each of these letters has two.
        for (letters, warningCount) in [(16, 0), (17, 1)] {
            try Data(String(repeating: "\u{e9}", count: letters).utf8).write(to: URL(filePath: path))
            #expect(try command.newPassword.read(for: "repl") { warnings.append($0) }.count == letters)
            #expect(warnings.count == warningCount)
        }
        try Data("s3cr\u{e9}t\n".unicodeScalars.map { UInt8($0.value) }).write(to: URL(filePath: path))
        let error = #expect(throws: ToolError.self) { try command.newPassword.read(for: "repl") { _ in } }
        #expect(error?.message == "the password is not valid UTF-8")
        for body in [UserAddition(name: "r", password: "s3cret"), PasswordChange(name: "r", password: "s3cret")] as [any RequestParameters]
        {
            #expect(!"\(body)".contains("s3cret"))
        }
    }
}
