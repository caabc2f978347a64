import LogFormat
import MySQLWire
import Terminal

extension AdminClient {
    /// The TLS for connections from this machine to the nodes' MySQL ports.
    package func tlsOfMySQLPorts(_ status: StatusAnswer) -> LinkTLS {
        let settings = status.tlsSettings
        var link = settings.servers ?? settings.ofReplicas ?? LinkTLS()
        if status.tls?.sharedCertificate == true, let authority {
            // --mysql-advertise may have another name than the certificate.
            (link.mode, link.authority) = (link.mode == .verifyIdentity ? .verifyIdentity : .verifyCA, TextFile.absolute(authority))
        }
        return link
    }
}
