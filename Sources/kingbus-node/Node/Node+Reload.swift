import Logging
import NIOSSL
import ServiceLifecycle
import Synchronization
import UnixSignals

/// A value that can be replaced while the node runs. Any thread may use it.
final class Reloadable<Value: Sendable>: Sendable {
    private let state: Mutex<Value>

    init(_ value: Value) { state = Mutex(value) }

    var value: Value { state.withLock { $0 } }

    func set(_ value: Value) { state.withLock { $0 = value } }
}

/// Does its work at each SIGHUP until the node stops.
struct HangupService: Service {
    let work: @Sendable () -> Void

    func run() async throws {
        await cancelWhenGracefulShutdown {
            for await _ in await UnixSignalsSequence(trapping: .sighup) { work() }
        }
    }
}

/// The tokens and certificates of the ports, read from the files that the options name.
struct PortCredentials {
    let tokens: AdminTokens
    /// Nil for a port without TLS.
    let adminTLS: TLSConfiguration?
    /// Nil if the options name no file for the port. The node then creates its own certificate.
    let mysqlTLS: NIOSSLContext?
    /// Nil for a port without TLS.
    let peerTLS: PeerTLS?

    /// - Throws: ``SetupError`` for the first file that cannot be used.
    init(_ configuration: NodeConfiguration) throws {
        tokens = try AdminTokens(configuration)
        adminTLS = try configuration.adminTLS.map { try $0.serverConfiguration() }
        let hasFiles = configuration.mysqlTLS != nil || configuration.mysqlAuthority != nil
        mysqlTLS = try hasFiles ? configuration.mysqlContext() : nil
        peerTLS = try configuration.peerTLS.map { try PeerTLS($0) }
    }
}

extension Node {
    /// Reads certificates, tokens, the secret file and the log level again. If one of them cannot be used, all stay as they are. Open connections
    /// are not affected.
    func reload(_ admin: AdminServer) {
        do {
            let next = try reread()
            let credentials = try PortCredentials(next)
            let nextCertificates = try next.certificates()
            try CertificateDates.check(nextCertificates, inUse: certificates.value, at: Int64(UnixTime.now.seconds))
            guard !credentials.tokens.isEmpty || admin.tokens.value.isEmpty else {
                throw SetupError("without a token, every client that reaches the admin port could use it; restart the node to allow that")
            }
            guard (next.mysqlAuthority == nil) == (configuration.mysqlAuthority == nil) else {
                throw SetupError("--mysql-tls-ca cannot be added or removed while the node runs; restart it")
            }
            // If the secret file is missing now, it must still be possible to replace expired certificates.
            let secrets = try KeyFile.reread(next.secretFile)
            admin.tokens.set(credentials.tokens)
            // Whether a port uses TLS at all cannot change after it was opened.
            if let adminTLS = credentials.adminTLS { admin.certificate.set(adminTLS) }
            if let mysqlTLS = credentials.mysqlTLS { mysql.tls.set(mysqlTLS) }
            if let peerTLS = credentials.peerTLS, peers.tls != nil { peers.setTLS(peerTLS) }
            certificates.set(nextCertificates)
            if let secrets {
                replaceSecrets(with: secrets)
            } else {
                logger.warning("the secret file \(next.secretFile) cannot be read again; this process keeps its secrets in memory")
            }
            LineLogHandler.setLevel(next.logLevel)
            logger.notice("certificates, tokens, the secret file and the log level were reloaded")
        } catch {
            logger.error("SIGHUP changes nothing: \(error)")
        }
    }
}
