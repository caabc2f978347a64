import ClusterAPI
import LogFormat
import NodeBase

/// The validity period of the certificates in a file that a TLS option of the node names. The node uses it to warn before the expiry, and
/// to refuse the reload of a certificate that is not valid now.
package struct CertificateDates: Hashable, Sendable {
    /// The option that names the file, without dashes: `peer-tls-cert`.
    var option: String
    package var file: String
    /// Seconds since 1970.
    var begin: Int64
    package var end: Int64

    /// The alert begins this long before the expiry. For a short-lived certificate, it begins with the last quarter of the validity period.
    private static let warningSeconds: Int64 = 21 * 86_400

    package init(option: String, file: String, begin: Int64, end: Int64) {
        self.option = option
        self.file = file
        self.begin = begin
        self.end = end
    }

    /// Refuses files that were replaced by certificates which cannot be used now.
    /// - Parameter inUse: the certificates that are loaded already. If one of them has expired, other files can still be reloaded.
    package static func check(_ next: [CertificateDates], inUse: [CertificateDates], at now: Int64) throws(NodeError) {
        for dates in next where !inUse.contains(dates) {
            guard now < dates.end else {
                throw NodeError("the certificate \(dates.file) (--\(dates.option)) expired on \(text(dates.end))")
            }
            if let earliness = dates.notYetValidMessage(at: now) { throw NodeError(earliness) }
        }
    }

    /// The message for a certificate that is not valid yet; nil if its validity period has begun.
    package func notYetValidMessage(at now: Int64) -> String? {
        now < begin ? "the certificate \(file) (--\(option)) is not valid before \(Self.text(begin))" : nil
    }

    /// Nil unless the certificate expires soon or has expired.
    package func alert(at now: Int64) -> AlertAnswer? {
        guard let expiry = Self.expiry(from: begin, to: end, at: now) else { return nil }
        let effect = now >= end && option.hasPrefix("peer-") ? ", so this node cannot connect to the other nodes" : ""
        return AlertAnswer(
            code: .certificateExpires, message: "the certificate \(file) (--\(option)) \(expiry)\(effect)",
            hint: renewal ?? "Replace the file; the node reloads it automatically.", variant: now < end ? nil : .expired)
    }

    /// The commands that replace the certificate of a bundle; nil for other files.
    private var renewal: String? {
        let parts = file.split(separator: "/").map(String.init)
        guard let cluster = parts.dropLast().last, file.hasSuffix("\(NodeBundle.folder)/\(cluster)/\(NodeBundle.File.certificate.rawValue)")
        else { return nil }
        return "Run kingbus-ctl init \(cluster) --renew in the directory where you ran init. "
            + "Then run sudo kingbus-node install with the node's new bundle."
    }

    /// "expires on …" or "has expired on …"; nil if it is too early for an alert.
    static func expiry(from begin: Int64, to end: Int64, at now: Int64) -> String? {
        now < end - min(warningSeconds, (end - begin) / 4) ? nil : "\(now < end ? "expires" : "has expired") on \(text(end))"
    }

    private static func text(_ time: Int64) -> String { UnixTime.text(UInt64(clamping: time)) }
}

/// A certificate that this node's connections depend on, and that no ``CertificateDates`` covers, such as a CA or a client's certificate.
package struct LinkCertificate: Hashable, Sendable {
    /// The most alerts about such certificates from one node. The limit is needed because each binlog client can have its own certificate.
    static let maxAlerts: Int = 10

    /// The subject of the message, such as "the CA company in /etc/ssl/ca.pem".
    private let name: String
    private let begin: Int64
    /// Seconds since 1970.
    package let end: Int64
    private let hint: String

    package init(_ name: String, begin: Int64, end: Int64, hint: String) {
        self.name = name
        self.begin = begin
        self.end = end
        self.hint = hint
    }

    /// Nil unless the certificate expires soon or has expired.
    package func alert(at now: Int64) -> AlertAnswer? {
        CertificateDates.expiry(from: begin, to: end, at: now).map {
            AlertAnswer(code: .certificateExpires, message: "\(name) \($0)", hint: hint, variant: now < end ? nil : .expired)
        }
    }
}
