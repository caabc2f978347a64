import Common
import MySQLWire
import Testing

@Suite struct MySQLURLTests {
    @Test("an option without a name is refused", arguments: ["=", "&=", "=&====", "ssl-ca=x&=="])
    func namelessOption(query: String) {
        #expect(throws: CodecError.self) { try MySQLURL(parsing: "mysql://repl@db1?\(query)") }
    }

    @Test("an authority without a mode asks for the certificate to be checked")
    func authority() throws {
        let url = try MySQLURL(parsing: "mysql://repl@db1?ssl-ca=/ca.pem")
        #expect(url.sslMode == .verifyCA)
        let preferred = try MySQLURL(parsing: "mysql://repl@db1?ssl-ca=/ca.pem&ssl-mode=preferred")
        #expect(preferred.sslMode == .preferred)
        for url in [url, preferred] { #expect(try MySQLURL(parsing: url.withoutPassword) == url) }
    }

    @Test("a client certificate is named with its key, and not without")
    func clientCertificate() throws {
        let url = try MySQLURL(parsing: "mysql://repl@db1?ssl-cert=/my%20cert.pem&ssl-key=/key.pem")
        #expect((url.sslCertificate, url.sslKey, url.sslMode) == ("/my cert.pem", "/key.pem", .preferred))
        #expect(try MySQLURL(parsing: url.withoutPassword) == url)
        for option in ["ssl-cert=/cert.pem", "ssl-key=/key.pem"] {
            let error = #expect(throws: CodecError.self) { try MySQLURL(parsing: "mysql://repl@db1?\(option)") }
            #expect(error?.reason == "ssl-cert and ssl-key must be specified together in a MySQL URL")
        }
    }

    @Test func `compression is asked for by MySQL's names`() throws {
        for algorithm in PacketCompression.Algorithm.allCases {
            let url = try MySQLURL(parsing: "mysql://repl@db1?compression=\(algorithm)")
            #expect(url.compression == algorithm)
            #expect(try MySQLURL(parsing: url.withoutPassword) == url)
        }
        #expect(throws: CodecError.self) { try MySQLURL(parsing: "mysql://repl@db1?compression=lz4") }
    }

    @Test("no part of a password is repeated, whatever it has in it", arguments: ["my?quux", "my?ssl-mode=quux"])
    func passwordWithQuestionMark(password: String) {
        let error = #expect(throws: CodecError.self) { try MySQLURL(parsing: "mysql://repl:\(password)@db1") }
        #expect(error?.description.contains("quux") == false)
        let other = #expect(throws: CodecError.self) { try MySQLURL(parsing: "mysql://repl:my@pa?\(password)@db1") }
        #expect(other?.description.contains("quux") == false)
    }

    @Test("options may be empty, and one without a value has none")
    func emptyOptions() throws {
        #expect(try MySQLURL(parsing: "mysql://repl@db1?").sslCA == nil)
        #expect(try MySQLURL(parsing: "mysql://repl@db1?&&ssl-ca=%2fa%3Db&").sslCA == "/a=b")
        #expect(try MySQLURL(parsing: "mysql://repl@db1?ssl-ca=").sslCA == "")
    }
}
