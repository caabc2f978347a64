import AsyncHTTPClient
import Common
import Glibc
import NIOCore
import NIOHTTP1
import NIOSSL
import Networking
import Synchronization
import Terminal

/// Sends requests to a cluster's HTTP API, through any of its nodes.
///
///     let status = try await AdminClient.with(["http://n1:8707"], tool: "kingbus-ctl") { client async throws(ToolError) in
///         try await client.call(API.status)
///     }
package struct AdminClient: Sendable {
    private static let connectTimeout = TimeAmount.seconds(3)
    /// The largest answer that is read. A status with GTID sets of a hundred thousand ranges has a few MiB.
    private static let maxAnswerBytes = 64 << 20
    /// If no node answers for so long, the next address is asked, too.
    private static let nextNodeDelay = Duration.milliseconds(250)

    /// Addresses of nodes, without a slash at the end. The client tries them in turn.
    package var endpoints: [String] { known.endpoints.withLock { $0 } }
    /// The file with the CA that signs the nodes' certificates; nil for the CAs that the system trusts.
    package let authority: String?
    private let http: HTTPClients
    private let tool: String
    private let option: String
    private let threshold: LogLevel
    private let requestTimeout: TimeAmount
    private let known = Known()

    private final class Known: Sendable {
        let endpoints = Mutex<[String]>([])
        let addresses = Mutex(KnownAddresses())
        let token = Mutex<String?>(nil)
        /// The name or the UUID of the cluster that requests are for, and its name; nil for any cluster.
        let cluster = Mutex<(wanted: String, name: String?)?>(nil)
    }

    /// A successful answer.
    package struct Answer: Sendable {
        package let endpoint: String
        package let body: [UInt8]
        /// False if the node knows no leader, so that the answer may be out of date.
        package fileprivate(set) var hasLeader: Bool = true
        /// The name of the cluster that was asked for a change; nil for other requests, and if it has no name.
        package fileprivate(set) var changedCluster: String?

        package init(endpoint: String, body: [UInt8]) {
            self.endpoint = endpoint
            self.body = body
        }

        /// - Throws: if the body has another type, or is the status of a node before 0.8.0.
        func decoded<Value: Decodable>(_ type: Value.Type = Value.self) throws(ToolError) -> Value {
            let value: Value
            do { value = try JSON.decode(type, from: body) } catch {
                throw ToolError(.failure, "\(endpoint): this version cannot parse the response (\(error))", hint: decodingHint)
            }
            guard let status = value as? StatusAnswer else { return value }
            if let error = refusal(of: NodeRelease(node: status.node, version: status.version), at: endpoint) { throw error }
            return value
        }
    }

    /// The header with which a node reports that it knows no leader.
    package static let noLeaderHeader: String = "Kingbus-No-Leader"

    /// The header with which a node reports that its data directory is empty, and that it waits for its cluster.
    package static let emptyHeader: String = "Kingbus-Empty"

    /// The header with the name or the UUID of the cluster that a request is for. The nodes of other clusters refuse it.
    package static let clusterHeader: String = "Kingbus-Cluster"

    package static let defaultEndpoint = "http://127.0.0.1:8707"

    /// Reads addresses separated by commas, and removes slashes at their ends.
    package static func endpoints(parsing text: String) throws(ToolError) -> [String] {
        var endpoints: [String] = []
        for item in text.split(separator: ",") {
            guard !item.contains("@") else {
                throw ToolError(
                    .usage, "an admin address must not contain a user or password", hint: "put the token in a file, and specify that file")
            }
            var url = item.drop { $0 == " " }
            while url.last == "/" || url.last == " " { url.removeLast() }
            guard let scheme = ["http://", "https://"].first(where: { url.hasPrefix($0) }), url.count > scheme.count,
                !url.dropFirst(scheme.count).contains(where: { "/?# ".contains($0) })
            else { throw ToolError(.usage, "'\(item)' is not a valid admin address; expected a URL like \(defaultEndpoint)") }
            endpoints.append(String(url))
        }
        guard !endpoints.isEmpty else { throw ToolError(.usage, "no admin address is specified; expected a URL like \(defaultEndpoint)") }
        return endpoints
    }

    /// Calls `body` with a client, and closes its connections afterwards.
    ///
    /// - Parameters:
    ///   - endpoints: see ``endpoints(parsing:)``.
    ///   - token: the admin token.
    ///   - authority: a file with the CA that signs the nodes' certificates; nil for the CAs that the system trusts.
    ///   - tool: the program's name, for log lines.
    ///   - option: the option of that program which names the endpoints, for error messages.
    ///   - timeout: the longest time to wait for an answer.
    package static func with<Result: Sendable>(
        _ endpoints: [String], token: String? = nil, authority: String? = nil, tool: String, option: String = "--admin",
        logLevel: LogLevel = .notice, timeout: Duration = .seconds(10), _ body: (AdminClient) async throws(ToolError) -> Result
    ) async throws(ToolError) -> Result {
        let http = HTTPClients(try configuration(trusting: authority), connectTimeout: connectTimeout)
        let client = AdminClient(
            authority: authority, http: http, tool: tool, option: option, threshold: logLevel,
            requestTimeout: TimeAmount(timeout))
        client.known.token.withLock { $0 = token }
        client.use(endpoints)
        let outcome: Swift.Result<Result, ToolError>
        do throws(ToolError) { outcome = .success(try await body(client)) } catch {
            outcome = .failure(await client.addingUpgradeAdvice(to: error))
        }
        http.shutDown()
        return try outcome.get()
    }

    private static func configuration(trusting authority: String?) throws(ToolError) -> HTTPClient.Configuration {
        var configuration = HTTPClient.Configuration(redirectConfiguration: .disallow)
        // Otherwise the library retries an address that refuses connections until the timeout.
        configuration.connectionPool.retryConnectionEstablishment = false
        guard let authority else { return configuration }
        do {
            configuration.tlsConfiguration = .makeClientConfiguration()
            configuration.tlsConfiguration?.trustRoots = .certificates(try NIOSSLCertificate.fromPEMFile(authority))
        } catch { throw ToolError(.usage, "cannot read the CA certificates in \(authority): \(ConnectionReason.describe(error))") }
        return configuration
    }

    /// Replaces ``endpoints``. Only requests that name their node may be under way.
    package func use(_ endpoints: [String]) { known.endpoints.withLock { $0 = endpoints } }

    /// Uses another token from now on, and reads ``authority`` again. Requests that are under way may fail.
    ///
    /// - Throws: if that file cannot be used. Nothing is changed then.
    package func renew(token: String?) throws(ToolError) {
        let configuration = try Self.configuration(trusting: authority)
        known.token.withLock { $0 = token }
        http.replace(configuration)
    }

    /// The longest time to wait for a better answer than the first one.
    private static let betterAnswerTime = Duration.seconds(2)

    /// Asks the nodes in turn. If the first one that answers knows no leader, it may be cut off or removed, so the others are asked, too.
    ///
    /// - Parameter isCurrent: whether an answer is good enough.
    /// - Returns: the first answer if none is.
    func get(
        _ path: String, isCurrent: @escaping @Sendable (Answer) -> Bool = \.hasLeader
    ) async throws(ToolError) -> Answer {
        let first = try await send(.GET, path)
        guard !isCurrent(first) else { return first }
        return await withTaskGroup(of: Answer?.self) { group in
            for endpoint in endpoints where endpoint != first.endpoint {
                group.addTask { try? await get(path, from: endpoint, within: Self.betterAnswerTime) }
            }
            defer { group.cancelAll() }
            for await case let answer? in group where isCurrent(answer) { return answer }
            return first
        }
    }

    /// Asks one node only.
    func get(_ path: String, from endpoint: String) async throws(ToolError) -> Answer {
        try await send(.GET, path, nil, to: endpoint)
    }

    /// Asks one node only.
    ///
    /// - Parameters:
    ///   - time: the longest time to wait for the answer, if it is shorter than usual.
    ///   - isRetried: whether to ask the node even if it was silent a moment ago.
    func get(
        _ path: String, from endpoint: String, within time: Duration, isRetried: Bool = false, headers: [String: String] = [:]
    ) async throws(ToolError) -> Answer {
        try await send(.GET, path, nil, to: endpoint, within: min(TimeAmount(time), requestTimeout), isRetried: isRetried, headers: headers)
    }

    // Every change is idempotent or names the version that it replaces. So if one node fails, the client can send the change to another.

    func put(_ path: String, _ body: some RequestParameters) async throws(ToolError) -> Answer {
        try await send(.PUT, path, try JSON.encode(body))
    }

    func post(_ path: String, _ body: some RequestParameters) async throws(ToolError) -> Answer {
        try await send(.POST, path, try JSON.encode(body))
    }

    /// Asks one node only.
    func post(_ path: String, _ body: some RequestParameters, to endpoint: String) async throws(ToolError) -> Answer {
        try await send(.POST, path, try JSON.encode(body), to: endpoint)
    }

    func delete(_ path: String, _ body: some RequestParameters) async throws(ToolError) -> Answer {
        try await send(.DELETE, path, try JSON.encode(body))
    }

    /// The longest time for an answer that a node delays until there is news. A node does that for 30 seconds at most.
    private static let newsTimeout = TimeAmount.seconds(40)

    /// Asks one node only, which may wait for news before it answers.
    func getNews(_ path: String, from endpoint: String) async throws(ToolError) -> Answer {
        try await send(.GET, path, nil, to: endpoint, within: Self.newsTimeout)
    }

    /// Asks the nodes in turn until one answers.
    private func send(_ method: HTTPMethod, _ path: String, _ body: [UInt8]? = nil) async throws(ToolError) -> Answer {
        await findAnsweringNode()
        var failures: [ToolError] = []
        for endpoint in known.addresses.withLock({ $0.ordered(endpoints) }) {
            do throws(ToolError) {
                return try await send(method, path, body, to: endpoint, isRetried: endpoints.count == 1)
            } catch {
                // While the token is being changed, some nodes still have the old one.
                guard error.code == .unreachable || error.has(.unauthorized) else { throw error }
                LogLevel.debug.logLine(error.message, tool: tool, threshold: threshold)
                failures.append(error)
            }
        }
        throw failures.first { $0.has(.unauthorized) } ?? Self.noAnswer(failures, option: option)
    }

    // MARK: - Which cluster

    /// The longest time for which the nodes are asked for their cluster, so that a silent one delays a command only a little.
    private static let identityTime = Duration.milliseconds(400)

    /// The cluster's name, as far as ``identify(named:)`` has found it.
    package var clusterName: String? { known.cluster.withLock { $0?.name } }

    /// Asks all nodes which cluster they belong to. From then on, the nodes of other clusters refuse the requests of this client, also those
    /// that have not answered now.
    ///
    /// - Parameter name: the name that the cluster must have; nil for any.
    /// - Throws: if the addresses lead to two clusters.
    package func identify(named name: String?) async throws(ToolError) {
        async let ready: Void = findAnsweringNode()
        let found = await withTaskGroup(of: (String, ClusterAnswer?)?.self) { group in
            for endpoint in endpoints {
                group.addTask { (endpoint, try? await send(.GET, API.cluster.path, nil, to: endpoint, isNoted: false).decoded()) }
            }
            group.addTask {
                try? await Task.sleep(for: Self.identityTime)
                return nil
            }
            defer { group.cancelAll() }
            var found: [String: ClusterAnswer] = [:]
            for _ in endpoints {
                guard case let (endpoint, cluster)?? = await group.next() else { break }
                found[endpoint] = cluster
            }
            return endpoints.compactMap { endpoint in found[endpoint].map { (endpoint: endpoint, cluster: $0) } }
        }
        await ready
        if let first = found.first, let other = found.first(where: { $0.cluster.id != first.cluster.id }) {
            throw ToolError(
                .failure,
                "the addresses belong to two clusters: \(first.endpoint) to \(first.cluster.shownName), and \(other.endpoint) to "
                    + other.cluster.shownName, hint: "correct the addresses in \(option), or in the file that lists them",
                apiCode: .otherCluster)
        }
        let first = found.first?.cluster
        known.cluster.withLock { $0 = (name ?? first?.id).map { ($0, name ?? first?.name) } }
    }

    /// Like ``identify(named:)``, but asks no node, so that silent ones cause no delay.
    package func require(cluster name: String) { known.cluster.withLock { $0 = (name, name) } }

    // MARK: - Requests

    private enum Probe: Sendable {
        case answered
        case failed(Int)
        case silent(Int)
    }

    /// Finds a node that answers before the first request, so that a machine that is off does not delay it by the connect timeout.
    ///
    /// The next address is asked as soon as the one before it fails, or has been silent for a moment.
    private func findAnsweringNode() async {
        guard endpoints.count > 1, known.addresses.withLock({ $0.isEmpty }) else { return }
        await withTaskGroup(of: Probe.self) { group in
            var asked = 0
            var waiting = 0
            var asksNext = true
            repeat {
                if asksNext, asked < endpoints.count {
                    let number = asked
                    group.addTask {
                        (try? await send(.GET, API.health.path, nil, to: endpoints[number])) == nil ? .failed(number) : .answered
                    }
                    group.addTask {
                        try? await Task.sleep(for: Self.nextNodeDelay)
                        return .silent(number)
                    }
                    asked += 1
                    waiting += 1
                    asksNext = false
                }
                switch await group.next() {
                case .answered?, nil: waiting = 0
                case .failed(let number)?:
                    waiting -= 1
                    asksNext = number == asked - 1
                case .silent(let number)?: asksNext = number == asked - 1
                }
            } while waiting > 0 || (asksNext && asked < endpoints.count)
            group.cancelAll()
        }
    }

    /// The error for requests that no node has answered.
    ///
    /// - Parameter failures: the error of each node that was asked.
    package static func noAnswer(_ failures: [ToolError], option: String = "--admin") -> ToolError {
        // If a node answered with an error, that error helps more than a list of the silent nodes.
        if let answered = failures.last(where: { $0.hint != nil }) { return answered }
        return ToolError(
            .unreachable, "no node responds: \(failures.map(\.message).joined(separator: ", "))",
            hint: "check that kingbus-node is running, and specify its --admin-listen address with \(option)")
    }

    /// - Parameter isNoted: whether the outcome counts for the order in which later requests try the addresses.
    private func send(
        _ method: HTTPMethod, _ path: String, _ body: [UInt8]?, to endpoint: String, within time: TimeAmount? = nil,
        isRetried: Bool = false, isNoted: Bool = true, headers: [String: String] = [:]
    ) async throws(ToolError) -> Answer {
        let (start, time) = (ContinuousClock.now, time ?? requestTimeout)
        if !isRetried, let error = known.addresses.withLock({ $0.silence(of: endpoint, at: start) }) { throw error }
        var request = HTTPClientRequest(url: endpoint + path)
        request.method = method
        request.headers.add(name: "Accept", value: "application/json")
        for (name, value) in headers { request.headers.add(name: name, value: value) }
        // For the node's audit trail.
        request.headers.add(name: "From", value: Self.person)
        if let cluster = known.cluster.withLock({ $0?.wanted }) { request.headers.add(name: Self.clusterHeader, value: cluster) }
        if let token = known.token.withLock({ $0 }) { request.headers.add(name: "Authorization", value: "Bearer \(token)") }
        if let body {
            request.headers.add(name: "Content-Type", value: "application/json")
            request.body = .bytes(ByteBuffer(bytes: body))
        }
        LogLevel.debug.logLine("\(method.rawValue) \(endpoint)\(path)", tool: tool, threshold: threshold)
        func send() async throws -> NodeResponse {
            let response = try await http.client(for: endpoint, within: time).execute(request, timeout: time)
            return NodeResponse(
                status: Int(response.status.code), hasLeader: !response.headers.contains(name: Self.noLeaderHeader),
                isEmpty: response.headers.contains(name: Self.emptyHeader),
                body: Array(buffer: try await response.body.collect(upTo: Self.maxAnswerBytes)))
        }
        let response: NodeResponse
        do {
            let standIn = NodeStandIns.current.get()
            response =
                if let standIn { try await standIn.response(to: method.rawValue, request.url, body: body, send: send) } else {
                    try await send()
                }
        } catch let error as NIOTooManyBytesError {
            throw ToolError(.failure, "\(endpoint): the response exceeds \(error.maxBytes ?? Self.maxAnswerBytes) bytes")
        } catch {
            var failure = ToolError(
                .unreachable, "\(endpoint) (\(Self.reason(error, within: time))\(Self.schemeAdvice(error, endpoint)))")
            failure.isUnknownName = (error as? LookupError) == LookupError.unknownName
            http.forgetAddress(of: endpoint)
            // A request is cancelled if another node has answered.
            if isNoted, !Task.isCancelled {
                known.addresses.withLock { $0.failed(endpoint, failure, after: ContinuousClock.now - start, at: .now) }
            }
            throw failure
        }
        guard (200..<300).contains(response.status) else {
            var failure = Self.failure(HTTPResponseStatus(statusCode: response.status), response.body, endpoint)
            failure.isFromEmptyNode = response.isEmpty
            throw failure
        }
        if isNoted { known.addresses.withLock { $0.answered(endpoint) } }
        var answer = Answer(endpoint: endpoint, body: response.body)
        answer.hasLeader = response.hasLeader
        if method != .GET { answer.changedCluster = clusterName }
        return answer
    }

    /// The user who runs this program, as `name@machine`. A header may only have visible ASCII characters.
    package static let person: String = {
        let name = getpwuid(getuid()).map { String(cString: $0.pointee.pw_name) } ?? "\(getuid())"
        var host = [CChar](repeating: 0, count: 256)
        gethostname(&host, host.count - 1)
        let text = "\(name)@\(String(decoding: host.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self))"
        return String(text.unicodeScalars.map { (0x21...0x7e).contains($0.value) ? Character($0) : "?" })
    }()

    /// The error that a node's answer reports.
    package static func failure(_ status: HTTPResponseStatus, _ body: [UInt8], _ endpoint: String) -> ToolError {
        let known = (try? JSON.decode(ErrorAnswer.self, from: body))?.error
        let message = "\(endpoint): \(known?.message ?? "HTTP \(status.code) \(status.reasonPhrase)")"
        let hint = known.flatMap { $0.hint.isEmpty ? nil : $0.hint }
        switch status {
        case .unauthorized, .forbidden:
            return ToolError(.notPermitted, message, hint: hint ?? "specify the admin token with --token-file", apiCode: known?.code)
        case .gatewayTimeout: return ToolError(.timedOut, message, hint: hint, apiCode: known?.code)
        // A node that has just started or is cut off. Others may know a leader.
        case .serviceUnavailable where known?.code == APIErrorCode.noLeader.rawValue:
            return ToolError(.unreachable, message, hint: hint, apiCode: known?.code)
        // The tools only use paths that nodes of their own release have. Other nodes may run that already.
        case .notFound where known?.code == APIErrorCode.notFound.rawValue:
            return ToolError(
                .unreachable, "\(endpoint): the node runs an older release, which does not support this request",
                hint: "upgrade the node, or specify the address of an upgraded node", apiCode: known?.code)
        default: return ToolError(.failure, message, hint: hint, apiCode: known?.code)
        }
    }

    /// Names the other scheme, if the error is one that the wrong scheme causes; otherwise empty.
    private static func schemeAdvice(_ error: any Error, _ endpoint: String) -> String {
        guard endpoint.hasPrefix("http://") else {
            return ConnectionReason.tlsName(of: error) == "WRONG_VERSION_NUMBER" ? "; use http:// instead" : ""
        }
        let isClosed = error as? HTTPClientError == .remoteConnectionClosed || (error as? IOError)?.errnoCode == ECONNRESET
        return isClosed ? "; if the port uses TLS, use https:// instead" : ""
    }

    /// Short: in full, the HTTP client's own errors would show the token.
    private static func reason(_ error: any Error, within time: TimeAmount) -> String {
        if let error = error as? HTTPClientError {
            switch error {
            case .connectTimeout: return "connection timed out after \(connectTimeout.nanoseconds / 1_000_000_000) s"
            case .deadlineExceeded, .readTimeout: return "no response within \(Duration(time))"
            case .remoteConnectionClosed: return "the connection was closed"
            default: return error.shortDescription
            }
        }
        let reason = ConnectionReason.describe(error)
        guard ConnectionReason.tlsName(of: error) == "CERTIFICATE_VERIFY_FAILED" else { return reason }
        return "\(reason); if the system does not trust the nodes' CA, specify the CA file"
    }
}
