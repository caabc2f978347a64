import Common
import Testing

@testable import NodeUpstream

@Suite struct ComparedRunTests {
    @Test(arguments: [("1:467-480", "467-470"), ("1-480", "1-470"), ("1-2:400-460", "400-460")])
    func `what a server has logged during its copy is not compared with the log`(sendable: String, compared: String) throws {
        let source = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
        let run = try GTIDSet(parsing: "\(source):\(sendable)").run(upTo: GTID(parsing: "\(source):470"))
        #expect("\(run)" == "\(source):\(compared)")
    }
}
