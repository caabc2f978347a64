import Common
import Foundation
import MySQLWire
import TestSupport
import Testing

@testable import MySQLClient

@Suite struct CredentialsTests {
    private static func secret(_ text: String) -> SecretBytes { SecretBytes(Array(text.utf8)) }

    private static let optionFile = OptionFile(
        parsing: Array(
            """
            # passwords of the office
            [mysqld]
            user = mysql
            password = wrong
            [client]
            ; nobody reads this
              user=alice
            password = "a #\\"\\\\ b"   
            host=elsewhere

            [mysql]
            password=wrong
            """.utf8)[...])

    private static func credentials(
        _ url: String, passwordFile: String? = nil, variable: String? = nil, optionFile: OptionFile? = nil, typed: String? = nil
    ) throws -> Credentials {
        try Credentials(
            for: MySQLURL(parsing: url), passwordFile: passwordFile, variable: variable.map(secret), optionFile: optionFile,
            ask: { _ in typed.map(secret) })
    }

    @Test func `an option file is read as MySQL's clients read it`() {
        #expect(Self.optionFile.user == "alice")
        #expect(Self.optionFile.password == Self.secret(#"a #"\ b"#))
    }

    @Test func `a value without quotes ends at a comment`() {
        let file = OptionFile(parsing: Array("[client]\npassword=abc\\sdef # mine\nuser = 'bob'".utf8)[...])
        #expect(file.password == Self.secret("abc def"))
        #expect(file.user == "bob")
    }

    @Test(arguments: [("'secret' # mine", "secret"), (#""a#b" # mine"#, "a#b"), ("'a\\'#b'#", "a'#b"), ("a'#b", "a'#b"), ("'", "'")])
    func `a # in quotes begins no comment`(value: String, password: String) {
        #expect(OptionFile(parsing: Array("[client]\npassword=\(value)".utf8)[...]).password == Self.secret(password))
    }

    @Test func `the first place that has a password counts`() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-credentials-\(getpid())")
        try "from-file\nnotes\n".write(to: folder, atomically: true, encoding: .utf8)
        defer { try? FileManager.default.removeItem(at: folder) }

        let url = "mysql://alice:from-url@db1"
        let all = try Self.credentials(
            url, passwordFile: folder.path, variable: "from-variable", optionFile: Self.optionFile, typed: "typed")
        #expect(all.password == Self.secret("from-file") && all.warning == nil && all.url.password == nil)
        let inURL = try Self.credentials(url, variable: "from-variable", optionFile: Self.optionFile, typed: "typed")
        #expect(inURL.password == Self.secret("from-url"))
        #expect(inURL.warning?.contains("--password-file") == true && inURL.warning?.contains("from-url") == false)
        let bare = "mysql://alice@db1"
        #expect(try Self.credentials(bare, variable: "v", optionFile: Self.optionFile, typed: "typed").password == Self.secret("v"))
        #expect(try Self.credentials(bare, optionFile: Self.optionFile, typed: "typed").password == Self.optionFile.password)
        #expect(try Self.credentials(bare, typed: "typed").password == Self.secret("typed"))
        #expect(try Self.credentials(bare).password == nil)
    }

    @Test func `a password in the option file is for the user that it names`() throws {
        #expect(try Self.credentials("mysql://bob@db1", optionFile: Self.optionFile).password == nil)
        let any = OptionFile(parsing: Array("[client]\npassword=p".utf8)[...])
        #expect(try Self.credentials("mysql://bob@db1", optionFile: any).password == Self.secret("p"))
    }

    @Test func `without a user in the URL it is the option file's, and without that one nobody`() throws {
        #expect(try Self.credentials("mysql://db1", optionFile: Self.optionFile).url.user == "alice")
        let error = #expect(throws: ClientError.self) { try Self.credentials("mysql://db1") }
        #expect(error?.hint?.contains("mysql://user@host:port") == true)
    }

    @Test func `a password file that is not there is told`() throws {
        let error = #expect(throws: ClientError.self) { try Self.credentials("mysql://a@db1", passwordFile: "/no/such/file") }
        #expect(error?.reason.contains("/no/such/file") == true)
    }
}

@Suite struct OptionFileTests {
    private static func credentials(_ path: String, home: String = "") throws -> Credentials {
        try Credentials(
            for: MySQLURL(parsing: "mysql://bob@db1"), passwordFile: nil, variable: nil, optionFile: OptionFile(path: path, home: home),
            ask: { _ in nil })
    }

    /// The results are those of `mysql --print-defaults`, of MySQL 5.7 and 9.7.
    @Test(
        "groups, options and included files are read as by mysql",
        arguments: [
            ("[client] # for scripts\npassword=a", "a"), ("[Client]\npassword=a", "a"), ("[client ]\nloose-password=\u{c}a", "a"),
            ("[client]\npassword=a\npassword", nil), ("[client]\npassword=a\n! include ~/d/2.cnf ", "two"),
            ("!includedir ~/d", "two"), ("[client]\n!include ~/d/3.cnf\npassword=a", "a"), ("!other ~/d/2.cnf", nil),
        ] as [(String, String?)])
    func forms(text: String, password: String?) throws {
        let folder = try TemporaryFolder()
        try FileManager.default.createDirectory(atPath: folder.path("d"), withIntermediateDirectories: false)
        for (name, text) in [
            ("2.cnf", "[client]\npassword=two"), ("1.cnf", "[client]\npassword=one"), ("3.cnf", "[mysqld]\nport=1"),
            ("4.old", "[client]\npassword=old"),
        ] { _ = try folder.write(Array(text.utf8), "d/\(name)") }
        let credentials = try Self.credentials(folder.write(Array(text.utf8), ".my.cnf"), home: folder.path(""))
        #expect(credentials.password == password.map { SecretBytes(Array($0.utf8)) } && credentials.warning == nil)
    }

    @Test(
        "there is a warning if the password of the file is not used",
        arguments: [
            ("[client]\npassword=secret", 0o666, "it is world-writable"), ("password=secret", 0o600, "write [client] before the options"),
            ("\n[client\npassword=secret", 0o600, "the group at line 2 of"), ("[mysql]\npassword=secret", 0o600, "under [mysql]"),
            ("[ client ]\npassword=secret", 0o600, "under [ client]"), ("[client]\nuser=al\npassword=secret", 0o600, "for the user al"),
            ("!include ~/gone.cnf", 0o600, "gone.cnf is ignored: No such file"), ("!include ~/.my.cnf", 0o600, "files include each other"),
        ] as [(String, mode_t, String)])
    func unused(text: String, mode: mode_t, warning: String) throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(Array(text.utf8), ".my.cnf")
        #expect(chmod(path, mode) == 0)
        let credentials = try Self.credentials(path, home: String(path.dropLast("/.my.cnf".count)))
        #expect(credentials.password == nil)
        #expect(credentials.warning?.contains(warning) == true && credentials.warning?.contains("secret") == false)
    }

    @Test("an option file may be saved by Windows")
    func encodings() throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "kingbus-options-\(UUID().uuidString).cnf")
        defer { try? FileManager.default.removeItem(at: path) }
        let text = "\u{feff}[client]\r\nuser=bob\r\npassword=müller\r\n"
        for bytes in [Array(text.utf8), text.utf16.flatMap { unit -> [UInt8] in [UInt8(unit & 255), UInt8(unit >> 8)] }] {
            try Data(bytes).write(to: path)
            let file = try #require(OptionFile(path: path.path(percentEncoded: false)))
            #expect(file.user == "bob" && file.password == SecretBytes(Array("müller".utf8)))
        }
    }
}
