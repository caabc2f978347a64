import Glibc
import MySQLClient
import NIOSSL
import NodeBase
import NodeStatus

extension NodeConfiguration {
    /// The copy of the nodes' CA that `kingbus-node install` has made for MySQL servers; nil if there is none.
    var publicAuthority: String? {
        guard let peerTLS, mysqlTLS?.certificate == peerTLS.certificate, let slash = peerTLS.authority.lastIndex(of: "/") else {
            return nil
        }
        let path = ChannelTLS.nodeAuthority(beside: String(peerTLS.authority[..<slash]))
        return access(path, R_OK) == 0 ? path : nil
    }

    /// The certificates of the ports, and of the authorities that sign those of other nodes and clients.
    ///
    /// - Throws: ``NodeError`` if a file has none.
    func certificates() throws(NodeError) -> [CertificateDates] {
        let files = [
            ("peer-tls-cert", peerTLS?.certificate), ("peer-tls-ca", peerTLS?.authority), ("mysql-tls-cert", mysqlTLS?.certificate),
            ("mysql-tls-ca", mysqlAuthority), ("admin-tls-cert", adminTLS?.certificate),
        ]
        var found: [CertificateDates] = []
        for case (let option, let file?) in files {
            let certificates: [NIOSSLCertificate]
            do { certificates = try NIOSSLCertificate.fromPEMFile(file) } catch {
                throw NodeError("the certificate \(file) of --\(option) cannot be used: \(error)")
            }
            let (begins, ends) = (certificates.map { Int64($0.notValidBefore) }, certificates.map { Int64($0.notValidAfter) })
            // A chain needs all of its certificates. Of several authorities, such as an old and a new one, one is enough.
            let isChain = option.hasSuffix("cert")
            guard let begin = isChain ? begins.max() : begins.min(), let end = isChain ? ends.min() : ends.max() else {
                throw NodeError("the file \(file) of --\(option) does not contain a certificate")
            }
            found.append(CertificateDates(option: option, file: file, begin: begin, end: end))
        }
        return found
    }
}
