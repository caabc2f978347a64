import Common
import Foundation
import LogFormat
import LogStore
import Logging
import NIOCore
import Raft

@testable import NodePeers

/// A member with a log of four files that others can fetch, and a copy of its directory that tests can damage.
final class RepairFixture {
    static let logger = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() })

    let donor: LogFixture
    let peers: Peers
    let log: Log
    private let directory: String
    let own = MemberID(name: "n2", incarnation: 2)

    /// - Parameter rowBytes: the size of the row event in each transaction.
    init(rowBytes: Int = 300) async throws {
        donor = try LogFixture()
        var file = SourceFile("binlog.000001")
        try donor.append([file.format()])
        for number in 1...9 {
            if number % 3 == 0 { try donor.roll() }
            try donor.append(file.transaction(UInt64(number), rowBytes: [rowBytes]))
        }
        _ = try donor.log.step()
        directory = donor.directory + "-copy"
        try FileManager.default.copyItem(atPath: donor.directory, toPath: directory)
        log = try Log.open(directory: directory, options: LogOptions(name: "n2"))
        peers = Peers(
            listen: HostPort(host: "127.0.0.1", port: 0), tls: nil, local: Self.local("n1", 1, donor.state.clusterID),
            catalog: donor.log.catalog, spoolDirectory: donor.log.spoolDirectory, group: PeerNode.group, logger: Self.logger,
            silence: .minutes(10))
        var handlers = Peers.Handlers()
        handlers.segment = { [catalog = donor.log.catalog] in catalog.closedSegment(at: $0)?.segment }
        peers.setHandlers(handlers)
        try await peers.open()
        // The other member has no address, so this one does not connect to it.
        peers.setMembers([Self.member("n2", 2, "")])
    }

    deinit {
        log.stop()
        try? FileManager.default.removeItem(atPath: directory)
    }

    static func local(_ name: String, _ incarnation: UInt64, _ cluster: SourceID) -> Peers.Local {
        Peers.Local(
            name: name, incarnation: incarnation, clusterID: cluster, initialCluster: "", peer: "", mysql: "", admin: "", segmentSize: 1)
    }

    static func member(_ name: String, _ incarnation: UInt64, _ address: String) -> LogFormat.Member {
        LogFormat.Member(name: name, incarnation: incarnation, role: .voter, peerAddress: address, mysqlAddress: "", adminAddress: "")
    }

    var clusterID: SourceID { donor.state.clusterID }

    /// The member that has all files.
    var member: LogFormat.Member {
        get async { Self.member("n1", 1, "127.0.0.1:\(await peers.boundPort ?? 0)") }
    }

    func fetch(from member: LogFormat.Member, as name: String = "n2", silence: TimeAmount = .minutes(10)) -> SegmentFetch {
        SegmentFetch(local: Self.local(name, 2, clusterID), tls: nil, member: member, silence: silence)
    }

    /// What a closed segment must hold.
    func contents(_ number: Int) throws -> ClosedSegment {
        guard let found = log.catalog.closedSegment(at: log.catalog.segments()[number].firstIndex) else {
            throw PeerError(.noSegment, "segment \(number) is not closed")
        }
        return found.contents
    }

    func path(_ number: Int) -> String { log.catalog.segments()[number].path }

    func bytes(_ number: Int) throws -> Data { try Data(contentsOf: URL(filePath: path(number))) }

    func donorBytes(_ number: Int) throws -> Data { try Data(contentsOf: URL(filePath: donor.log.catalog.segments()[number].path)) }

    func flipBit(_ number: Int) throws {
        let handle = try FileHandle(forUpdating: URL(filePath: path(number)))
        let middle = UInt64(try bytes(number).count / 2)
        try handle.seek(toOffset: middle)
        let byte = try handle.read(upToCount: 1)?.first ?? 0
        try handle.seek(toOffset: middle)
        try handle.write(contentsOf: [byte ^ 4])
        try handle.close()
    }
}
