import Common
import Glibc
import NIOCore
import Synchronization

/// Sends signed requests to a bucket, and repeats those that fail for a temporary reason. All requests of a store can be repeated safely.
final class Bucket: Sendable {
    /// The pause before the second attempt is random, and at most so long. The limit doubles with each attempt.
    private static let firstPauseMilliseconds: UInt64 = 100
    private static let maxPauseMilliseconds: UInt64 = 20_000

    struct Request {
        var kind: StoreRequests.Kind
        /// What it does, for messages: "read s3://…".
        var action: String
        var method: String
        /// Nil for the bucket itself.
        var key: String?
        var query: [String: String] = [:]
        var headers: [String: String] = [:]
        var body: ByteBuffer?
        /// The most bytes of the answer. A page of a listing has less than 2 MiB.
        var maxBytes = 4 << 20
    }

    /// By how many seconds the store's clock is ahead of ours.
    let clockOffset = Atomic(0)
    /// See ``ObjectStore/accessKeyID`` and ``ObjectStore/announcedExpiry``.
    let seen = Mutex<(accessKeyID: String?, expiry: String?)>((nil, nil))
    private let endpoint: Endpoint
    private let region: String
    private let transport: HTTPTransport
    private let credentials: CredentialCache
    private let requests: StoreRequests

    init(_ settings: AWSSettings) throws(StoreError) {
        endpoint = try settings.bucketEndpoint()
        region = try settings.region()
        transport = try HTTPTransport(caFile: settings.caFile, proxies: ProxySettings(environment: settings.options.environment))
        credentials = CredentialCache(settings)
        requests = settings.options.requests
    }

    /// - Parameter read: makes the result of an answer with a status of success, or 416. It may throw a temporary error, too.
    func perform<Value>(
        _ request: Request, limits: StoreLimits, cancellation: Cancellation, read: (HTTPAnswer) throws(StoreError) -> Value
    ) throws(StoreError) -> Value {
        var unsigned = HTTPRequest(method: request.method, endpoint: endpoint, query: request.query, headers: request.headers)
        if let key = request.key { unsigned.endpoint.path += "/" + key }
        // Some servers check only MD5, and a bucket with Object Lock requires it.
        if let body = request.body {
            unsigned.headers["content-md5"] = body.withUnsafeReadableBytes { HTTPRequest.contentMD5(of: $0.bytes) }
        }
        let digest = (request.body ?? ByteBuffer()).withUnsafeReadableBytes { sha256($0.bytes) }
        func send(_ request: HTTPRequest, body: ByteBuffer?, maxBytes: Int) throws(StoreError) -> HTTPAnswer {
            try transport.send(
                request, body: body, maxBytes: maxBytes, idleMilliseconds: limits.idleMilliseconds, cancellation: cancellation)
        }
        func run(_ command: [String]) throws(StoreError) -> [UInt8] {
            try CredentialProgram.output(of: command, withinMilliseconds: limits.idleMilliseconds, cancellation: cancellation)
        }

        // In milliseconds. See `StoreLimits.retryMilliseconds`.
        var spent: UInt64 = 0
        var maxPause = Self.firstPauseMilliseconds
        var corrected: Set<StoreError.Code> = []
        while true {
            let start = MonotonicTime.now
            var used: StoreCredentials?
            var storeTime: Int?
            do throws(StoreError) {
                let credentials = try credentials.credentials(at: now, run: run, send: send)
                used = credentials
                seen.withLock { $0.accessKeyID = credentials.accessKeyID }
                let signed = unsigned.signed(by: credentials, region: region, bodyDigest: digest, at: now)
                let answer = try send(signed, body: request.body, maxBytes: request.maxBytes)
                storeTime = answer.headers["date"].flatMap(WireTime.seconds(http:))
                guard (200..<300).contains(answer.status) || answer.status == 416 && request.kind == .get else { throw answer.failure }
                let value = try read(answer)
                if request.kind == .put, let expiry = answer.headers["x-amz-expiration"] {
                    seen.withLock {
                        $0.expiry = String(decoding: expiry.utf8.filter { (0x20...0x7E).contains($0) }.prefix(500), as: UTF8.self)
                    }
                }
                requests.record(request.kind, error: nil)
                return value
            } catch {
                requests.record(request.kind, error: error)
                if error.code == .wrongClock, let storeTime, corrected.insert(error.code).inserted {
                    clockOffset.store(storeTime - time(nil), ordering: .relaxed)
                    continue
                }
                if error.code == .wrongCredentials, let used, corrected.insert(error.code).inserted {
                    credentials.forget(used)
                    if (try? credentials.credentials(at: now, run: run, send: send)) != used { continue }
                }
                spent += min(UInt64((MonotonicTime.now.seconds(since: start) * 1000).rounded(.up)), limits.idleMilliseconds)
                guard error.isTemporary, spent < limits.retryMilliseconds else {
                    throw error.during("cannot \(request.action)", hiding: [used?.sessionToken])
                }
                let pause = UInt64.random(in: 0...min(maxPause, limits.retryMilliseconds - spent))
                try cancellation.sleep(milliseconds: pause)
                spent += pause
                maxPause = min(maxPause * 2, Self.maxPauseMilliseconds)
            }
        }
    }

    /// Seconds since 1970 by the store's clock.
    private var now: Int { time(nil) + clockOffset.load(ordering: .relaxed) }
}
