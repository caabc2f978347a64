import ArgumentParser
import ClusterAPI
import Foundation
import Testing

@testable import NodeBase
@testable import NodeStatus
@testable import kingbus_node

@Suite struct CertificateDatesTests {
    private static let day: Int64 = 86_400

    private func dates(from begin: Int64, to end: Int64) -> CertificateDates {
        CertificateDates(option: "peer-tls-cert", file: "n1.pem", begin: begin * Self.day, end: end * Self.day)
    }

    /// Why a reload is refused on day 100.
    private func refusal(_ next: CertificateDates, inUse: [CertificateDates] = []) -> String? {
        do throws(NodeError) { try CertificateDates.check([next], inUse: inUse, at: 100 * Self.day) } catch { return error.description }
        return nil
    }

    @Test func `a new certificate that cannot be used now is refused, and one that is in use is not`() {
        #expect(refusal(dates(from: 99, to: 101)) == nil)
        let expired = dates(from: 0, to: 100)
        #expect(refusal(expired) == "the certificate n1.pem (--peer-tls-cert) expired on 1970-04-11T00:00:00Z")
        #expect(refusal(expired, inUse: [expired]) == nil)
        #expect(refusal(dates(from: 101, to: 200)) == "the certificate n1.pem (--peer-tls-cert) is not valid before 1970-04-12T00:00:00Z")
    }

    @Test func `an alert begins three weeks before the end, or in the last quarter of a short life`() throws {
        let year = dates(from: 0, to: 365)
        #expect(year.alert(at: 343 * Self.day) == nil)
        #expect(try #require(year.alert(at: 344 * Self.day)).message.hasSuffix("expires on 1971-01-01T00:00:00Z"))
        #expect(
            try #require(year.alert(at: 365 * Self.day)).message.hasSuffix(
                "has expired on 1971-01-01T00:00:00Z, so this node cannot connect to the other nodes"))
        let short = dates(from: 0, to: 4)
        #expect(short.alert(at: 3 * Self.day - 1) == nil && short.alert(at: 3 * Self.day) != nil)
    }

    @Test func `the certificate of a bundle is renewed with a new bundle`() {
        let installed = CertificateDates(option: "peer-tls-cert", file: "/etc/kingbus/shop/node.pem", begin: 0, end: 9)
        #expect(installed.alert(at: 9)?.hint.hasPrefix("Run kingbus-ctl init shop --renew") == true)
        #expect(dates(from: 0, to: 1).alert(at: Self.day)?.hint.hasPrefix("Replace the file") == true)
    }

    @Test func `a chain ends with its first certificate, and a file of authorities with its last one`() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-dates-\(UInt32.random(in: .min ... .max))")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let file = folder.appending(path: "n1.pem").path
        try (AdminCertificate.certificate + "\n" + PeerCertificates.authority + "\n").write(
            toFile: file, atomically: false, encoding: .utf8)
        let command = try #require(
            try KingbusNode.parseAsRoot(["--peer-tls-cert", file, "--peer-tls-key", file, "--peer-tls-ca", file]) as? KingbusNode)
        var configuration = try NodeConfiguration(command)
        let found = try configuration.certificates()
        #expect(found.map(\.option) == ["peer-tls-cert", "peer-tls-ca"])
        #expect(found[0].end < found[1].end && found[0].begin > found[1].begin)
        configuration.peerTLS?.authority = folder.appending(path: "missing").path
        #expect(throws: NodeError.self) { try configuration.certificates() }
    }
}
