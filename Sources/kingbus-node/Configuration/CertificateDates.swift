import ClusterAPI
import Common
import LogFormat
import NIOSSL
import NodeBase

/// The time in which the certificates in a file can be used.
struct CertificateDates: Hashable, Sendable {
    /// The option that names the file, without dashes: `peer-tls-cert`.
    var option: String
    var file: String
    /// Seconds since 1970.
    var begin: Int64
    var end: Int64

    /// An alert begins this long before the end. Certificates that live only for days have one in the last quarter of their life.
    private static let warningSeconds: Int64 = 21 * 86_400

    /// Refuses files that were replaced by certificates which cannot be used now.
    ///
    /// - Parameter inUse: a certificate that has expired in use does not prevent the reload of other files.
    static func check(_ next: [CertificateDates], inUse: [CertificateDates], at now: Int64) throws(NodeError) {
        for dates in next where !inUse.contains(dates) {
            guard now < dates.end else {
                throw NodeError("the certificate \(dates.file) of --\(dates.option) has expired on \(dates.endText)")
            }
            if let earliness = dates.earliness(at: now) { throw NodeError(earliness) }
        }
    }

    /// Says that the certificate cannot be used yet; nil if its time has begun.
    func earliness(at now: Int64) -> String? {
        now < begin ? "the certificate \(file) of --\(option) is not valid before \(Self.text(begin))" : nil
    }

    /// Nil while the certificate can be used for a long time.
    func alert(at now: Int64) -> AlertAnswer? {
        guard now >= end - min(Self.warningSeconds, (end - begin) / 4) else { return nil }
        let isPeer = option.hasPrefix("peer-")
        let effect = now >= end && isPeer ? ", so this node cannot connect to the others" : ""
        return AlertAnswer(
            code: .certificateExpires,
            message: "the certificate \(file) of --\(option) \(now < end ? "expires" : "has expired") on \(endText)\(effect)",
            hint: "Replace the file; the node then reads it by itself.")
    }

    private var endText: String { Self.text(end) }

    private static func text(_ time: Int64) -> String { UnixTime.text(UInt64(clamping: time)) }
}

extension NodeConfiguration {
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
