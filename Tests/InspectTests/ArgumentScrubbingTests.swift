import Common
import Testing

@testable import Terminal

@Suite struct ArgumentScrubbingTests {
    private func password(_ text: String) -> String? {
        let bytes = Array(text.utf8)
        return bytes.withUnsafeBufferPointer { buffer in
            passwordRange(in: buffer).map { String(decoding: buffer[$0], as: UTF8.self) }
        }
    }

    @Test("the password of a URL is found anywhere in an argument")
    func found() {
        #expect(password("mysql://repl:s3cret@db1:3306") == "s3cret")
        #expect(password("--upstream=mysql://repl:a:b@c@db1/file?x=y:z@w") == "a:b@c")
        #expect(password("mysql://:x@h") == "x")
        #expect(password("--upstream=mysql://repl:1/2?3@db1:3306") == "1/2?3")
    }

    @Test("an argument without a password does not change")
    func absent() {
        for text in ["", "://", "mysql://repl@db1:3306", "mysql://db1:3306", "a:b@c", "http://n1:8707/a:b@c"] {
            #expect(password(text) == nil, "\(text)")
        }
    }

    @Test(arguments: [
        ("mysql://root:root@db1?sslmode=required", "mysql://root:***@db1?sslmode=required"),
        ("jdbc:mysql://root:a@b/c  'd@db1", "jdbc:mysql://root:***@db1"),
        ("mysql://a:one@db1,mysql://b:two@db2", "mysql://a:***@db1,mysql://b:***@db2"),
        ("root:secret@tcp(db1:3306)", "root:***@tcp(db1:3306)"),
        ("mysql://db1?user=root&password=secret", "mysql://db1?user=root&password=***"),
        ("--password=secret", "--password=***"), ("-psecret", "-p"),
        ("mysql://root@db1:3306", "mysql://root@db1:3306"), ("at='10:00' AND mail='a@b'", "at='10:00' AND mail='a@b'"),
    ])
    func `a usage error repeats an argument without its password`(argument: String, shown: String) {
        #expect(UsageText(arguments: [argument]).withoutPasswords("Unexpected '\(argument)'") == "Unexpected '\(shown)'")
    }
}
