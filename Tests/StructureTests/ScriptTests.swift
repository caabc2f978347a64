import Foundation
import Testing

struct ScriptTests {
    /// A shell keeps the last definition without a warning, and no test runs these scripts.
    @Test(arguments: ["bench", "bench-flashback", "bench-inspect", "bench-restore", "day"])
    func `no function is defined twice in a script and the files that it sources`(script: String) throws {
        func functions(in path: String) throws -> [String] {
            let text = try Checkout.text(of: path)
            let sourced = try text.matches(of: /\n\. ([\w.\/-]+)/).flatMap { try functions(in: String($0.1)) }
            return sourced + text.matches(of: /\n(\w+)\(\)\s/).map { String($0.1) }
        }
        let names = try functions(in: "scripts/\(script)")
        #expect(names.contains("fail"))
        #expect(Dictionary(grouping: names) { $0 }.filter { $0.value.count > 1 }.keys.sorted() == [])
    }
}
