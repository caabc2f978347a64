import ClusterSetup
import Common
import TestSupport
import Testing

/// What the programs read at most.
@Suite struct LimitTests {
    @Test func `a configuration file of 64 KiB is read, and a larger one is refused`() throws {
        let folder = try TemporaryFolder()
        let setting = Array("admin: http://a:1\n#".utf8)
        let bytes = setting + [UInt8](repeating: UInt8(ascii: "x"), count: (64 << 10) - setting.count)
        let file = try ConfigurationFile(reading: try folder.write(bytes, "ctl.yaml"), home: nil)
        #expect(file[.admin] == "http://a:1")
        let path = try folder.write(bytes + [UInt8(ascii: "x")], "ctl.yaml")
        let error = #expect(throws: ToolError.self) { try ConfigurationFile(reading: path, home: nil) }
        #expect(error?.code == .usage && error?.message == "\(path) cannot be read: it is larger than 64 KiB")
    }
}
