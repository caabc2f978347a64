import Common
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import Networking

/// Connections to names whose lookups are slow, fail or change.
@Suite struct ConnectorTests {
    /// A name service that answers when the test says so.
    private final class Names: @unchecked Sendable {  // Used only inside the monitor.
        private let monitor = Monitor()
        private var answers: [String: [NameResolver.Answer]] = [:]
        private var begun: [String] = []

        var lookups: [String] { monitor.locked { begun } }

        func lookUp(_ name: String) -> NameResolver.Answer {
            monitor.locked {
                begun.append(name)
                while answers[name, default: []].isEmpty { monitor.wait() }
                return answers[name, default: []].removeFirst()
            }
        }

        /// Ends one lookup, now or later.
        func answer(_ name: String, with answer: NameResolver.Answer) {
            monitor.locked {
                answers[name, default: []].append(answer)
                monitor.changed()
            }
        }

        func answer(_ name: String, _ addresses: String...) {
            answer(name, with: .success(addresses.compactMap(SocketAddress.init(literal:))))
        }
    }

    private let names: Names
    private let loop = MultiThreadedEventLoopGroup.singleton.next()
    private var connector = Connector(timeout: .seconds(60), lookupTimeout: .seconds(120))

    init() {
        let names = Names()
        self.names = names
        connector.resolver = NameResolver { names.lookUp($0) }
    }

    /// Listens on one port of 127.0.0.1 and 127.0.0.2.
    private func withServers(_ body: (UInt16) async throws -> Void) async throws {
        let first = try await ServerBootstrap(group: loop).bind(host: "127.0.0.1", port: 0).get()
        defer { first.close(promise: nil) }
        let port = try #require(first.localAddress?.port)
        let second = try await ServerBootstrap(group: loop).bind(host: "127.0.0.2", port: port).get()
        defer { second.close(promise: nil) }
        try await body(UInt16(port))
    }

    private func connect(_ name: String, _ port: UInt16, _ change: (inout Connector) -> Void = { _ in }) -> EventLoopFuture<any Channel> {
        var connector = connector
        change(&connector)
        return connector.connect(to: HostPort(host: name, port: port), on: loop) { $0 }
    }

    /// The address that a connection has reached, or why it has failed.
    private func outcome(_ connection: EventLoopFuture<any Channel>) async -> String? {
        do {
            let channel = try await connection.get()
            defer { channel.close(promise: nil) }
            return channel.remoteAddress?.ipAddress
        } catch { return ConnectionReason.describe(error) }
    }

    @Test func `a name without an answer has one lookup, delays no other name, and is named as the cause`() async throws {
        try await withServers { port in
            for _ in 1...20 {
                let failed = connect("dead", port) { $0.lookupTimeout = .milliseconds(50) }
                #expect(await outcome(failed) == "the host name lookup timed out after 0.05 s")
            }
            names.answer("db", "127.0.0.1")
            #expect(await outcome(connect("db", port)) == "127.0.0.1")
            #expect(await outcome(connect("127.0.0.2", port)) == "127.0.0.2")
            try await eventually { names.lookups.sorted() == ["db", "dead"] }
            names.answer("dead", with: .failure(.unknownName))
        }
    }

    @Test func `the next address is tried if nothing listens on the first`() async throws {
        try await withServers { port in
            names.answer("db", "127.0.0.3", "127.0.0.2")
            #expect(await outcome(connect("db", port)) == "127.0.0.2")
        }
    }

    @Test func `the known address is used if a lookup fails, but not after the answer that the name is gone`() async throws {
        try await withServers { port in
            func next(_ answer: NameResolver.Answer) async -> String? {
                names.answer("db", with: answer)
                return await outcome(connect("db", port) { $0.waitsForLookup = true })
            }
            let address = try SocketAddress(ipAddress: "127.0.0.1", port: 0)
            #expect(await next(.success([address])) == "127.0.0.1")
            #expect(await next(.failure(.failed("no name server"))) == "127.0.0.1")
            #expect(await next(.failure(.unknownName)) == "unknown host name")
            #expect(await next(.failure(.failed("no name server"))) == "the host name lookup failed: no name server")
        }
    }

    @Test(.enabled(if: runsAllTests))
    func `a late answer closes a connection to an address that the name has lost, and no other`() async throws {
        try await withServers { port in
            names.answer("db", "127.0.0.1")
            _ = await outcome(connect("db", port))
            let kept = try await connect("db", port).get()
            let check = connect("db", port) { $0.waitsForLookup = true }
            // The check has joined the lookup when the loop has done its earlier work.
            try await loop.submit {}.get()
            names.answer("db", "127.0.0.1")
            #expect(await outcome(check) == "127.0.0.1")
            #expect(kept.isActive)
            kept.close(promise: nil)

            let stale = try await connect("db", port).get()
            let second = connect("db", port) { $0.waitsForLookup = true }
            try await loop.submit {}.get()
            #expect(stale.remoteAddress?.ipAddress == "127.0.0.1")
            names.answer("db", "127.0.0.2")
            #expect(await outcome(second) == "127.0.0.2")
            try await eventually { !stale.isActive }

            // The name may have another address in each answer. So the next connection waits, although its answer is late, too.
            let waiting = connect("db", port)
            try await loop.scheduleTask(in: NameResolver.lateTime * 2) {}.futureResult.get()
            names.answer("db", "127.0.0.1")
            #expect(await outcome(waiting) == "127.0.0.1")
        }
    }

    @Test func `a failure at the known address says that the lookup has not answered`() async throws {
        try await withServers { port in
            names.answer("db", "127.0.0.3")
            #expect(await outcome(connect("db", port)) == "connection refused")
            #expect(
                await outcome(connect("db", port))
                    == "the host name lookup timed out after 0.2 s, and at its last known address: connection refused")
            names.answer("db", with: .failure(.unknownName))
        }
    }

    @Test func `a recent answer serves further connections, until one of them fails or it is too old`() async throws {
        try await withServers { port in
            func next(at port: UInt16, maxAge: TimeAmount = .hours(1)) async -> String? {
                await outcome(connect("db", port) { ($0.maxAnswerAge, $0.waitsForLookup) = (maxAge, true) })
            }
            for address in ["127.0.0.1", "127.0.0.3", "127.0.0.2"] { names.answer("db", address) }
            for _ in 1...3 { #expect(await next(at: port) == "127.0.0.1") }
            #expect(names.lookups == ["db"])
            #expect(await next(at: port, maxAge: .nanoseconds(1)) == "connection refused")
            #expect(await next(at: port) == "127.0.0.2")

            names.answer("db", with: .failure(.unknownName))
            names.answer("db", "127.0.0.1")
            #expect(await next(at: port, maxAge: .zero) == "unknown host name")
            #expect(await next(at: port) == "127.0.0.1")
        }
    }

    @Test func `the number of threads is limited`() async throws {
        let hanging = (0..<NameResolver.maxNames).map { "n\($0)" }
        for name in hanging { _ = connector.resolver.request(name) { _ in } }
        #expect(await outcome(connect("db", 1)) == "the host name lookup failed: 256 other lookups are still pending")
        for name in hanging { names.answer(name, with: .failure(.unknownName)) }
        names.answer("db", with: .failure(.unknownName))
        try await eventually { await outcome(connect("db", 1)) == "unknown host name" }
    }
}
