import Foundation
import TestSupport
import Testing

@testable import DataRecovery

@Suite struct RecoverReportTests {
    @Test func `an installed node is started as its installation has said, and needs no secret`() throws {
        let folder = try TemporaryFolder()
        func steps() -> [String] { RecoverReport.startSteps(of: "kb1", in: folder.path("var/lib/kingbus-shop"), secretFile: nil) }
        #expect(steps().count == 2 && steps()[1].contains("kingbus-node --name kb1"))
        try FileManager.default.createDirectory(atPath: folder.path("etc/kingbus/shop"), withIntermediateDirectories: true)
        #expect(steps() == ["Start the node: kingbus-node --config \(folder.path("etc/kingbus/shop/kingbus.yaml"))."])
        #expect(InstalledNode(cluster: "shop", prefix: "").startCommand == "sudo systemctl start kingbus@shop")
    }
}
