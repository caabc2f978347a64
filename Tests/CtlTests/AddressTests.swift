import ClusterAPI
import Common
import Foundation
import Glibc
import TestSupport
import Testing

@testable import kingbus_ctl

/// A socket on a port of its own that behaves like a node, a dead one or a silent one.
private final class ScriptedNode: Sendable {
    enum Behaviour {
        case answers
        case refuses
        /// Connections are accepted, and nothing is answered.
        case isSilent
        /// Nothing reacts to an attempt to connect, as if the machine were off.
        case isOff
    }

    private let descriptor: Int32
    /// The only connection that a node which is off has room for.
    private let filler = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    let url: String

    init(_ behaviour: Behaviour) throws {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        self.descriptor = descriptor
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, length) == 0 && getsockname(descriptor, $0, &length) == 0
            }
        }
        url = "http://127.0.0.1:\(UInt16(bigEndian: address.sin_port))"
        try #require(isBound && (behaviour == .refuses || listen(descriptor, behaviour == .isOff ? 0 : 8) == 0))
        if behaviour == .isOff {
            let filler = filler
            let isFull = withUnsafePointer(to: address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(filler, $0, length) == 0 }
            }
            try #require(isFull)
        }
        guard behaviour == .answers else { return }
        Thread.detachNewThread {
            while true {
                let connection = accept(descriptor, nil, nil)
                guard connection >= 0 else { break }
                var request = [UInt8](repeating: 0, count: 4096)
                _ = read(connection, &request, request.count)
                let answer = Array("HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\n{}".utf8)
                _ = write(connection, answer, answer.count)
                close(connection)
            }
            close(descriptor)
        }
    }

    deinit {
        // This ends the thread.
        shutdown(descriptor, Int32(SHUT_RDWR))
        close(filler)
    }
}

@Suite struct AddressTests {
    @Test(.enabled(if: runsAllTests), arguments: [ScriptedNode.Behaviour.refuses, .isSilent, .isOff])
    fileprivate func `dead addresses do not delay a command`(_ behaviour: ScriptedNode.Behaviour) async throws {
        let nodes = try [ScriptedNode(behaviour), ScriptedNode(behaviour), ScriptedNode(.answers)]
        var times: [Duration] = []
        // Other tests may take all threads for some time. Each dead address that is waited for costs three seconds every time.
        repeat {
            let start = ContinuousClock.now
            let endpoint = try await AdminClient.with(nodes.map(\.url), tool: "test") { client async throws(ToolError) in
                try await client.request(API.status)
                return try await client.request(API.members).endpoint
            }
            #expect(endpoint == nodes[2].url)
            times.append(ContinuousClock.now - start)
        } while times[times.count - 1] >= .seconds(3) && times.count < 10
        #expect(times[times.count - 1] < .seconds(3), "\(times)")
    }

    @Test func `a failure that took long is remembered for some seconds`() {
        let start = ContinuousClock.now
        let error = ToolError(.unreachable, "silent")
        var addresses = KnownAddresses()
        #expect(addresses.isEmpty && addresses.ordered(["a", "b"]) == ["a", "b"])
        addresses.failed("a", error, after: .milliseconds(5), at: start)
        #expect(addresses.silence(of: "a", at: start) == nil)
        addresses.failed("a", error, after: .seconds(3), at: start)
        addresses.answered("b")
        #expect(addresses.silence(of: "a", at: start + .seconds(4)) == error)
        #expect(addresses.silence(of: "a", at: start + .seconds(6)) == nil)
        #expect(addresses.ordered(["a", "b"]) == ["b", "a"])
        addresses.answered("a")
        #expect(addresses.silence(of: "a", at: start) == nil)
    }
}
