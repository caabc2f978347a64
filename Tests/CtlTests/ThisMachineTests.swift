import NIOCore
import Testing

@testable import kingbus_ctl

@Suite struct ThisMachineTests {
    @Test func `only the loopback interface has the other addresses of its network`() throws {
        func has(_ other: String, on name: String, _ own: String, _ netmask: String) throws -> Bool {
            let all = try [own, netmask, other].map { try SocketAddress(ipAddress: $0, port: 0) }
            return ThisMachine.interface(at: all[0], netmask: all[1], named: name, has: all[2])
        }
        #expect(ThisMachine.has("127.0.1.1:3306") == true)
        #expect(try !has("127.0.47.12", on: "lo", "127.0.0.1", "255.255.255.255"))
        #expect(try !has("127.0.47.12", on: "eth0", "127.0.47.11", "255.255.255.0"))
        #expect(try has("127.0.47.11", on: "eth0", "127.0.47.11", "255.255.255.0"))
    }
}
