import Logging
import NIOSSL
import NodeAdmin
import NodeBase
import NodePeers
import NodeServing

extension Node {
    /// Reads certificates, tokens, the secret file and the log level again. If one of them cannot be used, all stay as they are. Open connections
    /// are not affected.
    func reload(_ admin: AdminServer) {
        do {
            let next = try reread()
            let credentials = try PortCredentials(next)
            let nextCertificates = try next.certificates()
            try CertificateDates.check(nextCertificates, inUse: observer.certificates.value, at: Int64(UnixTime.now.seconds))
            guard !credentials.tokens.isEmpty || admin.tokens.value.isEmpty else {
                throw NodeError("without a token, every client that reaches the admin port could use it; restart the node to allow that")
            }
            guard (next.mysqlAuthority == nil) == (configuration.mysqlAuthority == nil) else {
                throw NodeError("--mysql-tls-ca cannot be added or removed while the node runs; restart it")
            }
            // If the secret file is missing now, it must still be possible to replace expired certificates.
            let secrets = try KeyFile.reread(next.secretFile)
            admin.tokens.set(credentials.tokens)
            // Whether a port uses TLS at all cannot change after it was opened.
            if let adminTLS = credentials.adminTLS { admin.certificate.set(adminTLS) }
            if let mysqlTLS = credentials.mysqlTLS { mysql.tls.set(mysqlTLS) }
            if let peerTLS = credentials.peerTLS, peers.tls != nil { peers.setTLS(peerTLS) }
            observer.certificates.set(nextCertificates)
            if let secrets {
                secretRotation.replaceSecrets(with: secrets)
            } else {
                logger.warning("the secret file \(next.secretFile) cannot be read again; this process keeps its secrets in memory")
            }
            LineLogHandler.setLevel(next.logLevel)
            next.logWarnings(logger)
            logger.notice("certificates, tokens, the secret file and the log level were reloaded")
        } catch {
            logger.error("SIGHUP changes nothing: \(error)")
        }
    }
}
