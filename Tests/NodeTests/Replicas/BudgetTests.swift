import ClusterAPI
import Common
import Logging
import MySQLWire
import NIOCore
import NIOEmbedded
import Testing

@testable import NodeAdmin
@testable import NodeBase
@testable import NodeResources
@testable import NodeServing

/// What clients may take from a node, and what happens at the limits.
@Suite struct BudgetTests {
    /// Notes the messages of a logger.
    private struct Lines: LogHandler {
        let messages: Reloadable<[String]>
        var metadata = Logger.Metadata()
        var logLevel = Logger.Level.info

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) { messages.set(messages.value + ["\(event.message)"]) }
    }

    /// Lets a socket take nothing more after some bytes.
    private final class Stall: ChannelOutboundHandler, Sendable {
        typealias OutboundIn = ByteBuffer
        let bytesLeft: Reloadable<Int>

        init(after bytes: Int) { bytesLeft = Reloadable(bytes) }

        func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
            bytesLeft.set(bytesLeft.value - unwrapOutboundIn(data).readableBytes)
            if bytesLeft.value < 0 { (context.channel as? EmbeddedChannel)?.isWritable = false }
            context.write(data, promise: promise)
        }
    }

    private let fixture: LogFixture
    private let messages = Reloadable<[String]>([])
    private var file = SourceFile("b.000001")

    init() throws {
        fixture = try LogFixture()
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
    }

    private func budgets(files: Int = 100_000, otherFiles: Int = 50, userConnections: Int? = nil) -> Budgets {
        Budgets(
            files: OpenFileBudget(limit: files), otherFiles: otherFiles, userConnections: userConnections,
            logger: Logger(label: "test", factory: { [messages] _ in Lines(messages: messages) }))
    }

    private func service(_ budgets: Budgets, users: [String] = ["repl", "cdc"]) throws -> MySQLService {
        let accounts = Dictionary(uniqueKeysWithValues: users.map { ($0, Account(password: PasswordVerifier(PortClient.password))) })
        return try PortClient.service(fixture, logins: Logins(accounts: accounts, allowsAnyone: false), budget: budgets.serving)
    }

    private func loggedIn(_ service: MySQLService, as user: String = "repl", before: Stall? = nil) throws -> PortClient {
        let client = try PortClient(service, before: before, user: user)
        #expect(client.logIn())
        return client
    }

    private func dumping(_ service: MySQLService, as user: String = "repl", before: Stall? = nil) throws -> PortClient {
        let client = try loggedIn(service, as: user, before: before)
        _ = client.ask(RecordedSessions.announcement)
        _ = client.ask(RecordedSessions.dump())
        return client
    }

    private func areOpen(_ clients: [PortClient]) -> [Bool] {
        for client in clients { _ = client.output() }
        return clients.map(\.isOpen)
    }

    private func error(_ answer: [ReceivedPayload]?) throws -> ErrorPacket {
        let bytes = try #require(answer?.last).bytes
        return try ErrorPacket(decoding: bytes.span.bytes)
    }

    // MARK: - Connections

    @Test func `at the limit the oldest client that has not logged in is closed, and without one the new client is refused`() throws {
        let budgets = budgets()
        budgets.serving.connections.setLimit(3, tolerating: 0)
        let service = try service(budgets, users: ["repl"])
        let clients = [try loggedIn(service), try PortClient(service), try PortClient(service), try loggedIn(service)]
        #expect(areOpen(clients) == [true, false, true, true])
        #expect(clients[2].logIn())
        let refused = try PortClient(service)
        #expect(try !refused.isOpen && error(refused.first).code == .tooManyConnections && refused.first.first?.sequence == 0)
        #expect(budgets.reached.alerts().map(\.code) == ["connection_limit"] && budgets.reached.count(of: .mysqlConnections) == 2)
        clients[0].close()
        for client in clients + [try loggedIn(service)] { client.close() }
        #expect(service.openCount == 0)
    }

    @Test func `a user at its limit is refused, and others are not`() throws {
        let budgets = budgets(userConnections: 2)
        let service = try service(budgets)
        let clients = [try loggedIn(service, as: "cdc"), try loggedIn(service, as: "cdc")]
        let third = try PortClient(service, user: "cdc")
        #expect(try error(third.ask(third.response(.cachingSHA2))).code == .tooManyUserConnections && !third.isOpen)
        #expect(budgets.reached.alerts().map(\.code) == ["user_connection_limit"] && service.refusals.all().map(\.code) == [1203])
        try loggedIn(service).close()
        clients[0].close()
        try loggedIn(service, as: "cdc").close()
        clients[1].close()
    }

    @Test(arguments: [(["repl"], 20), (["repl", "cdc"], 19)])
    func `by default a user leaves some connections to the others, if there are any`(users: [String], count: Int) throws {
        let budgets = budgets()
        #expect(budgets.serving.connectionsOfOneUser(among: 2) == 950)
        budgets.serving.connections.setLimit(20, tolerating: 0)
        let service = try service(budgets, users: users)
        let clients = try (0..<20).map { _ in try PortClient(service) }
        #expect(clients.count { $0.logIn() } == count)
        for client in clients { client.close() }
    }

    @Test func `a dump replaces only one of the same user`() throws {
        let service = try service(budgets())
        let clients = [try dumping(service), try dumping(service, as: "cdc")]
        #expect(areOpen(clients) == [true, true])
        let again = try dumping(service)
        #expect(areOpen(clients + [again]) == [false, true, true])
        for client in clients + [again] { client.close() }
    }

    @Test func `clients with a token cannot take the admin port's last places`() throws {
        let (budget, loop) = (AdminLimits.budget(limit: 8), EmbeddedEventLoop())
        let channels = try (0..<12).map { _ in
            let channel = EmbeddedChannel(handler: AdmissionHandler(budget, timeout: AdminLimits.firstRequestTimeout), loop: loop)
            channel.connect(to: try SocketAddress(ipAddress: "10.0.0.9", port: 4000), promise: nil)
            budget.keep(channel)
            return channel
        }
        loop.run()
        #expect(channels.indices.filter { channels[$0].isActive } == [0, 1, 2, 3, 4, 5, 10, 11])
        // None of them has sent a request.
        loop.advanceTime(by: AdminLimits.firstRequestTimeout)
        #expect(!channels.contains(where: \.isActive) && budget.count == 0)
    }

    // MARK: - Files

    @Test func `with few files the node warns, and connections make room for a log that grows`() throws {
        _ = budgets()
        #expect(messages.value.isEmpty)
        let budgets = budgets(files: 1024, otherFiles: 740)
        #expect(
            messages.value == [
                "the open files limit is only 1024, so the node accepts 60 connections on the MySQL port and 64 on the admin port"
            ])
        budgets.divide(otherFiles: 740)
        #expect(budgets.reached.alerts().isEmpty)
        let service = try service(budgets, users: ["repl"])
        let clients = [try PortClient(service)] + (try (0..<59).map { _ in try loggedIn(service) })
        budgets.divide(otherFiles: 750)
        #expect(areOpen(clients) == [false] + Array(repeating: true, count: 59))
        #expect(budgets.reached.alerts().map(\.code) == ["open_file_limit"])
        budgets.divide(otherFiles: 780)
        #expect(areOpen(clients) == [false] + Array(repeating: true, count: 52) + Array(repeating: false, count: 7))
        for client in clients { client.close() }
    }

    // MARK: - Memory

    @Test mutating func `a dump has large buffers only while it is behind, and is served without them, too`() throws {
        for number: UInt64 in 1...20 { try fixture.append(file.transaction(number, rowBytes: [100_000])) }
        let budgets = budgets()
        let (service, large) = (try service(budgets), budgets.serving.largeBuffers)
        let silent = try dumping(service, before: Stall(after: 200_000))
        #expect(large.count == 0)
        silent.close()

        let stall = Stall(after: 1_500_000)
        let slow = try dumping(service, before: stall)
        #expect(large.count == 1)
        stall.bytesLeft.set(.max)
        slow.channel.isWritable = true
        slow.channel.pipeline.fireChannelWritabilityChanged()
        #expect(!slow.output().isEmpty && large.count == 0)
        slow.close()

        try dumping(service, before: Stall(after: 1_500_000)).close()
        #expect(large.count == 0)

        while large.take() {}
        let sound = try dumping(service)
        sound.channel.embeddedEventLoop.advanceTime(by: .milliseconds(1))
        #expect(service.registry.connections.map(\.sentTransactions) == [20] && large.count == LargeBuffers.maxDumps)
        sound.close()

        let now = NIODeadline.now()
        budgets.checkLargeBuffers(at: now)
        #expect(budgets.reached.alerts(at: now).isEmpty)
        budgets.checkLargeBuffers(at: now + Budgets.busyTime)
        #expect(budgets.reached.alerts(at: now + Budgets.busyTime).map(\.code) == ["reader_memory"])
    }

    // MARK: - Alerts

    @Test func `a limit is logged once a minute, and its alert ends by itself`() {
        let (reached, start) = (budgets().reached, NIODeadline.now())
        for second: Int64 in 0...90 { reached.note(.adminConnections, "after \(second) s", at: start + .seconds(second)) }
        #expect(messages.value == ["after 0 s", "after 60 s"] && reached.count(of: .adminConnections) == 91)
        #expect(reached.alerts(at: start + .seconds(150)).map(\.message) == ["after 90 s"])
        #expect(reached.alerts(at: start + .seconds(90) + ReachedLimits.alertTime).isEmpty)
    }
}
