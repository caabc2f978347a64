import ClusterAPI
import Common
import Glibc
import Logging
import MySQLWire
import NodeBase
import NodeStatus

/// Finds likely mistakes in a configuration with which the node can run. They are not refused, because a node that has started with its options
/// must also start after an upgrade.
extension NodeConfiguration {
    /// A shorter token can be guessed.
    private static let minTokenBytes = 16
    /// In seconds. With a shorter `--retain-age`, a replica that restarts may find its events purged.
    private static let minRetainAge: UInt64 = 60

    /// Each mistake as a line: what is wrong, and what to do. This reads the files of the certificates.
    ///
    /// - Parameter now: seconds since 1970.
    func warnings(at now: Int64) -> [String] {
        optionWarnings + directoryWarnings + tokenWarnings + hookWarnings + sizeWarnings + missingFileWarnings
            + certificateWarnings(at: now)
    }

    func logWarnings(_ logger: Logger) {
        for warning in warnings(at: Int64(UnixTime.now.seconds)) { logger.warning("\(warning)") }
    }

    private var directoryWarnings: [String] {
        guard dataDirectory.hasPrefix("~") else { return [] }
        return ["--data-dir \(dataDirectory) is relative to the current directory, because ~ is not expanded; use an absolute path"]
    }

    /// Only for `--check-config`, which may run as another user than the node. A start fails with its own message.
    var accessWarnings: [String] {
        let folder = access(dataDirectory, F_OK) == 0 ? dataDirectory : dataDirectoryParent
        guard access(folder, W_OK | X_OK) != 0, errno != ENOENT else { return [] }
        return ["--data-dir: the current user cannot write to \(folder); run the node as a user with write access"]
    }

    private var tokenWarnings: [String] {
        var warnings: [String] = []
        if let adminToken, adminToken == adminReadToken {
            warnings.append(
                "--admin-token-file and --admin-read-token-file contain the same token, so the read token allows all changes; "
                    + "use a different read token")
        }
        for case (let option, let token?) in [("admin-token-file", adminToken), ("admin-read-token-file", adminReadToken)]
        where token.withBytes(\.count) < Self.minTokenBytes {
            warnings.append(
                "the token in --\(option) is shorter than \(Self.minTokenBytes) characters, and can be guessed; "
                    + "generate one with openssl rand -hex 32"
            )
        }
        return warnings
    }

    /// Hooks have always got these, and may need them to change DNS.
    private var hookWarnings: [String] {
        let inherited = ["AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"].filter { (name: String) in getenv(name) != nil }
        guard failoverHook != nil, !inherited.isEmpty else { return [] }
        return [
            "the --failover-hook program inherits \(inherited.joined(separator: " and ")); "
                + "to keep them from the hook, store the archive credentials with kingbus-ctl archive set instead"
        ]
    }

    private var sizeWarnings: [String] {
        var warnings: [String] = []
        // 0 switches the limit off.
        if case .bytes(let count) = minimumFree, count > 0, count < ByteAmount.smallestLikely {
            warnings.append("--min-free is only \(count) bytes, so the disk can fill up; add a unit, as in 5% or 10GiB")
        }
        if let warning = retainBytes?.amount.flatMap({ ByteAmount(count: $0).warning(asLimit: "--retain-bytes") }) {
            warnings.append(warning)
        }
        if let retainAge, retainAge < Self.minRetainAge {
            warnings.append("--retain-age is only \(retainAge) s, so almost no binlog is kept; use a duration such as 12h or 7d")
        }
        return warnings
    }

    /// Why other nodes would refuse this node's certificate; nil if they would not.
    var peerDistrust: String? {
        guard let peerTLS, let reason = CertificateChain(file: peerTLS.certificate)?.reasonNotToTrust(asPeerOf: peerTLS.authority) else {
            return nil
        }
        return "nodes that trust --peer-tls-ca \(peerTLS.authority) will reject --peer-tls-cert \(peerTLS.certificate): \(reason); "
            + "use a certificate from this CA that is valid for both server and client authentication"
    }

    /// These files are read only later, when the node joins a cluster or connects to the upstream.
    private var missingFileWarnings: [String] {
        let urls = upstreamURLs.compactMap { try? MySQLURL(parsing: $0) }
        let paths = ([adminAuthority] + urls.flatMap { [$0.sslCA, $0.sslCertificate, $0.sslKey] }).compactMap { $0 }
        return Set(paths).sorted().filter { access($0, F_OK) != 0 && errno == ENOENT }.map {
            "the options refer to \($0), which does not exist"
        }
    }

    private func certificateWarnings(at now: Int64) -> [String] {
        var warnings = ((try? certificates()) ?? []).compactMap { $0.notYetValidMessage(at: now) }
        if let peerDistrust { warnings.append(peerDistrust) }
        guard let adminTLS, let chain = CertificateChain(file: adminTLS.certificate) else { return warnings }
        let hosts = adminAdvertise.isLoopback ? [adminAdvertise.host, "localhost", "127.0.0.1"] : [adminAdvertise.host]
        if adminAdvertise.isWildcard {
            if !isAlone {
                warnings.append(
                    "the other nodes report \(adminAdvertise) to kingbus-ctl as this node's address; "
                        + "set --admin-advertise to a host name in the certificate"
                )
            }
        } else if !hosts.contains(where: chain.isFor) {
            warnings.append(
                "--admin-tls-cert \(adminTLS.certificate) is not valid for \(adminAdvertise.host), so clients will reject it; "
                    + "use this node's own certificate, or correct --admin-advertise")
        }
        return warnings
    }
}
