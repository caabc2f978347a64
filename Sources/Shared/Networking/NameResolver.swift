import Common
import Glibc
import NIOCore
import Synchronization

/// Looks up host names, and remembers their last addresses. ``Connector`` decides how long a connection waits for it.
///
/// The system's lookup blocks its thread, and cannot be cancelled. So each lookup has a thread of its own, and everybody who needs a name shares
/// the one lookup that is under way for it. A name that gets no answer then costs one thread, and delays no other name.
package final class NameResolver: Sendable {
    /// The addresses of a name, with the port 0. There is at least one.
    package typealias Answer = Result<[SocketAddress], LookupError>

    /// A wait for the lookup of a name.
    struct Request: Sendable {
        fileprivate let name: String
        fileprivate let id: UInt64
        /// When the lookup began. It may have begun for an earlier request.
        let began: NIODeadline
        /// The addresses in the last answer; empty if there are none.
        let known: [SocketAddress]
        /// Whether the last answer came late and had other addresses than the one before it. Some names have other addresses in each answer. If
        /// connections to such a name did not wait, each one would be closed by the next answer.
        let isChanging: Bool
    }

    private struct Entry {
        var known: [SocketAddress] = []
        var isChanging = false
        var began = NIODeadline.now()
        /// When the known addresses came; nil if they must not be used without a lookup.
        var answered: NIODeadline?
        /// Nil if no lookup is under way.
        var waiting: [UInt64: @Sendable (Answer) -> Void]?
    }

    private struct State {
        var entries: [String: Entry] = [:]
        var lastID: UInt64 = 0
    }

    /// For all connections of the process.
    package static let shared: NameResolver = NameResolver(lookUp: askSystem)

    /// An answer that takes longer is late. Until then, the known addresses are not used.
    static let lateTime = TimeAmount.milliseconds(200)
    /// The most names that are remembered, and so the most threads. A cluster with all its members and servers has fewer than 100.
    static let maxNames = 256

    private let lookUp: @Sendable (String) -> Answer
    private let state = Mutex(State())

    /// - Parameter lookUp: may block its thread.
    init(lookUp: @escaping @Sendable (String) -> Answer) { self.lookUp = lookUp }

    /// The address on which to listen: the first one of a name. This waits as long as the lookup takes.
    package func listenAddress(of host: String) async throws(LookupError) -> String {
        // An IPv6 address keeps the name of its interface, as in `fe80::1%eth0`.
        guard !host.contains(":"), SocketAddress(literal: host) == nil else { return host }
        let answer = await withCheckedContinuation { continuation in _ = request(host) { continuation.resume(returning: $0) } }
        return try answer.get().first?.ipAddress ?? host
    }

    /// The addresses in the last answer, if that is younger than `maxAge`. This begins no lookup.
    func recentAddresses(of name: String, maxAge: TimeAmount) -> [SocketAddress]? {
        state.withLock { state in
            guard let entry = state.entries[name], let answered = entry.answered, .now() - answered < maxAge else { return nil }
            return entry.known
        }
    }

    /// Lets the next connection look the name up again.
    func expire(_ name: String) { state.withLock { $0.entries[name]?.answered = nil } }

    /// Begins a lookup, unless one is under way for the name.
    ///
    /// - Parameter completion: called once, on any thread, unless the request is cancelled.
    func request(_ name: String, completion: @escaping @Sendable (Answer) -> Void) -> Request {
        let begun: (request: Request, isFirst: Bool)? = state.withLock { state in
            if state.entries[name] == nil, state.entries.count >= Self.maxNames {
                let idle = state.entries.filter { $0.value.waiting == nil }
                guard let oldest = idle.min(by: { $0.value.began < $1.value.began }) else { return nil }
                state.entries[oldest.key] = nil
            }
            var entry = state.entries[name] ?? Entry()
            let isFirst = entry.waiting == nil
            if isFirst { (entry.began, entry.waiting) = (.now(), [:]) }
            state.lastID += 1
            entry.waiting?[state.lastID] = completion
            state.entries[name] = entry
            return (Request(name: name, id: state.lastID, began: entry.began, known: entry.known, isChanging: entry.isChanging), isFirst)
        }
        guard let begun else {
            completion(.failure(.failed("\(Self.maxNames) other lookups are still pending")))
            return Request(name: name, id: 0, began: .now(), known: [], isChanging: false)
        }
        if begun.isFirst { WorkerThread { [self] in finish(name, with: lookUp(name)) }.detach() }
        return begun.request
    }

    /// Ends a wait. The lookup continues, and its answer is remembered.
    func cancel(_ request: Request) {
        _ = state.withLock { $0.entries[request.name]?.waiting?.removeValue(forKey: request.id) }
    }

    private func finish(_ name: String, with answer: Answer) {
        let waiting = state.withLock { state in
            var entry = state.entries[name] ?? Entry()
            let waiting = entry.waiting ?? [:]
            (entry.waiting, entry.isChanging) = (nil, false)
            switch answer {
            case .success(let addresses):
                entry.isChanging = !entry.known.isEmpty && Set(addresses) != Set(entry.known) && .now() - entry.began > Self.lateTime
                (entry.known, entry.answered) = (addresses, .now())
            // The addresses may belong to somebody else now.
            case .failure(.unknownName): (entry.known, entry.answered) = ([], nil)
            case .failure: break
            }
            state.entries[name] = entry
            return waiting
        }
        for completion in waiting.values { completion(answer) }
    }

    /// `EAI_NODATA` of glibc's `netdb.h`: the name exists, and has no address.
    private static let noData: Int32 = -5

    @Sendable private static func askSystem(_ name: String) -> Answer {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        switch getaddrinfo(name, nil, &hints, &list) {
        case 0: break
        case EAI_NONAME, noData: return .failure(.unknownName)
        case EAI_SYSTEM: return .failure(.failed(String(cString: strerror(errno)).lowercased()))
        case let code: return .failure(.failed(String(cString: gai_strerror(code)).lowercased()))
        }
        guard let list else { return .failure(.unknownName) }
        defer { freeaddrinfo(list) }
        let addresses = sequence(first: list, next: { $0.pointee.ai_next }).compactMap { info -> SocketAddress? in
            guard let address = UnsafeRawPointer(info.pointee.ai_addr) else { return nil }
            switch info.pointee.ai_family {
            case AF_INET: return SocketAddress(address.loadUnaligned(as: sockaddr_in.self), host: name)
            case AF_INET6: return SocketAddress(address.loadUnaligned(as: sockaddr_in6.self), host: name)
            default: return nil
            }
        }
        return addresses.isEmpty ? .failure(.unknownName) : .success(addresses)
    }
}

/// Why a host's name leads to no connection. Its description is a phrase.
package enum LookupError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The name service has answered that the name has no address.
    case unknownName
    /// The name service could not be asked, for this reason.
    case failed(String)
    case timedOut(TimeAmount)
    /// A connection was made to a known address, and the answer that came later does not have this address.
    case moved

    package var description: String {
        switch self {
        case .unknownName: "unknown host name"
        case .failed(let reason): "the host name lookup failed: \(reason)"
        case .timedOut(let time): "the host name lookup timed out after \(Double(time.nanoseconds) / 1e9) s"
        case .moved: "the host name no longer resolves to this address"
        }
    }
}

extension SocketAddress {
    /// The address with the port 0; nil if the host is a name.
    package init?(literal host: String) {
        guard let address = try? SocketAddress(ipAddress: host, port: 0) else { return nil }
        self = address
    }
}
