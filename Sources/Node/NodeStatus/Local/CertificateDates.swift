import ClusterAPI
import Common
import LogFormat
import NodeBase

/// The time in which the certificates in a file can be used.
package struct CertificateDates: Hashable, Sendable {
    /// The option that names the file, without dashes: `peer-tls-cert`.
    var option: String
    var file: String
    /// Seconds since 1970.
    var begin: Int64
    var end: Int64

    /// An alert begins this long before the end. Certificates that live only for days have one in the last quarter of their life.
    private static let warningSeconds: Int64 = 21 * 86_400

    package init(option: String, file: String, begin: Int64, end: Int64) {
        (self.option, self.file, self.begin, self.end) = (option, file, begin, end)
    }

    /// Refuses files that were replaced by certificates which cannot be used now.
    ///
    /// - Parameter inUse: a certificate that has expired in use does not prevent the reload of other files.
    package static func check(_ next: [CertificateDates], inUse: [CertificateDates], at now: Int64) throws(NodeError) {
        for dates in next where !inUse.contains(dates) {
            guard now < dates.end else {
                throw NodeError("the certificate \(dates.file) of --\(dates.option) has expired on \(dates.endText)")
            }
            if let earliness = dates.earliness(at: now) { throw NodeError(earliness) }
        }
    }

    /// Says that the certificate cannot be used yet; nil if its time has begun.
    package func earliness(at now: Int64) -> String? {
        now < begin ? "the certificate \(file) of --\(option) is not valid before \(Self.text(begin))" : nil
    }

    /// Nil while the certificate can be used for a long time.
    package func alert(at now: Int64) -> AlertAnswer? {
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
