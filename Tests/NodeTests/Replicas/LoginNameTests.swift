import Common
import MySQLWire
import Testing

@testable import NodeBase
@testable import NodeServing

@Suite struct LoginNameTests {
    private static let uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562"

    @Test(arguments: ["repl", "", "a+b", "c++", "until", "untilled+x", "a=b"])
    func `a name without a bound is a user`(name: String) throws {
        let login = LoginName(parsing: name)
        #expect(try login.user == name && login.bounds.get() == nil)
    }

    @Test(arguments: [
        ("19700101T000000Z", 0), ("20261225T103000Z", 1_798_194_600_000_000), ("20261225T103000.25Z", 1_798_194_600_250_000),
        ("20240229T235959.000001Z", 1_709_251_199_000_001),
    ])
    func `a time is in UTC, to the microsecond`(text: String, time: UInt64) throws {
        #expect(try LoginName(parsing: "repl+until=\(text)").bounds.get() == DumpBounds(until: time))
    }

    @Test func `bounds are combined, after a user who may have a plus sign`() throws {
        let login = LoginName(parsing: "a+b+before=\(Self.uuid):tag:7+since=19700101T000001Z")
        #expect(login.user == "a+b")
        #expect(try login.bounds.get() == DumpBounds(since: 1_000_000, before: GTID(parsing: "\(Self.uuid):tag:7")))
    }

    @Test(arguments: [
        "repl+until", "repl+until=", "repl+Until=20261225T103000Z", "repl+untill=20261225T103000Z", "repl+stop=20261225T103000Z",
        "repl until=20261225T103000Z", "until=20261225T103000Z", "repl+until:20261225T103000Z", "repl+until=20261225T103000",
        "repl+until=20261225T103000+0100", "repl+until=2026-12-25T10:30:00Z", "repl+until=20260229T103000Z", "repl+until=20261325T103000Z",
        "repl+until=20261200T103000Z", "repl+until=20261225T240000Z", "repl+until=19691231T235959Z", "repl+until=20261225T103000.Z",
        "repl+until=20261225T103000.1234567Z", "repl+until=20261225T103000Z+", "repl+until=20261225T103000Z+until=20271225T103000Z",
        "repl+since=20261225T103001Z+until=20261225T103000Z", "repl+before=\(uuid)", "repl+before=\(uuid):1-5", "repl+before=\(uuid):0",
        "repl+before=\(uuid):1,\(uuid):2", String(repeating: "u", count: 49) + "+before=\(uuid):12", String(repeating: "u", count: 96),
    ])
    func `what looks like a bound and is not one is refused`(name: String) {
        #expect(throws: LoginName.Flaw.self) { try LoginName(parsing: name).bounds.get() }
    }

    @Test func `a user with the exact name wins`() throws {
        let name = "repl+until=20261225T103000Z"
        let logins = Logins(accounts: [name: Account(password: PasswordVerifier(PortClient.password))], allowsAnyone: false)
        #expect(try logins.name(name).user == name && logins.name(name).bounds.get() == nil)
    }
}
