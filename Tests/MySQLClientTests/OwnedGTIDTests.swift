import Common
import Testing

@testable import MySQLClient

@Suite struct OwnedGTIDTests {
    private static let (first, second) = ("3e11fa47-71ca-11e1-9e33-c80aa9429562", "12345678-71ca-11e1-9e33-c80aa9429562")

    @Test(arguments: [
        ("", ""), ("\(first):5#12:6#13", "\(first):5-6"), ("\(first):5#12\(second):7#9", "\(first):5,\(second):7"),
        ("\(second):5#12\(first):tag:7#9:8#10", "\(second):5,\(first):tag:7-8"), ("\(first):5#12,\(second):7#9", "\(first):5,\(second):7"),
    ])
    func `the threads are left out, also if a UUID follows their digits`(text: String, expected: String) throws {
        #expect(try GTIDSet(parsingOwned: text) == GTIDSet(parsing: expected))
    }

    @Test(arguments: ["#-", "\(first):5#1x", "\(first):5#1-"]) func `other text is an error`(text: String) {
        #expect(throws: CodecError.self) { try GTIDSet(parsingOwned: text) }
    }
}
