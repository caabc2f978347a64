import Testing

@testable import Terminal

@Suite struct TerminalLineTests {
    @Test(arguments: [("abc", 4, "abc"), ("abcd", 4, "abc"), ("äöüß", 4, "äöü"), ("a注文", 5, "a注"), ("a", 1, "")])
    func `a line leaves the last column empty`(text: String, columns: Int, shown: String) {
        #expect(TerminalLine.fitted(text, to: columns) == shown)
    }
}
