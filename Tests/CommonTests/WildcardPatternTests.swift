import Common
import Testing

@Suite struct WildcardPatternTests {
    private static func matches(_ pattern: WildcardPattern, _ text: String, ignoringCase: Bool = false) -> Bool {
        Array(text.utf8).withUnsafeBytes { pattern.matches($0, ignoringCase: ignoringCase) }
    }

    @Test func `each syntax has its own wildcards, and only LIKE has escapes`() {
        #expect(Self.matches(WildcardPattern("a*?%\\", .glob), "abcé%\\") && !Self.matches(WildcardPattern("a%", .glob), "ab"))
        let like = WildcardPattern("*%_\\_\\", .like(escape: "\\"))
        #expect(Self.matches(like, "*abé_\\") && !Self.matches(like, "*abéx\\") && !Self.matches(like, "xabé_\\"))
    }

    @Test func `a character is a byte only in binary text, and case is ignored only on request`() {
        #expect(Self.matches(WildcardPattern("??", .glob, isBinary: true), "é") && !Self.matches(WildcardPattern("??", .glob), "é"))
        let pattern = WildcardPattern("Éa", .glob, knowsCase: true)
        #expect(Self.matches(pattern, "éA", ignoringCase: true) && !Self.matches(pattern, "éA"))
    }

    @Test(arguments: [("%%ab", "aab"), ("%%äö", "ääö")])
    func `steps count characters and not bytes`(pattern: String, text: String) {
        let pattern = WildcardPattern(pattern, .like(escape: nil))
        var (enough, tooFew) = (5, 4)
        let results = Array(text.utf8).withUnsafeBytes { [pattern.matches($0, steps: &enough), pattern.matches($0, steps: &tooFew)] }
        #expect(results == [true, nil] && enough == 0)
    }
}
