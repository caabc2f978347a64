import ClusterAPI
import HTTPTypes
import LogFormat
import LogStore
import NIOPosix
import NodeAdmin
import NodeArchive
import NodeBase
import NodeConsensus
import NodeServing

/// Questions about this node's log.
struct LogAPI: LogBackend {
    let log: Log
    let consensus: Consensus
    let mysql: MySQLService
    let archiveOpener: ArchiveOpener

    private var committed: CommittedLog { consensus.committed }

    func segmentsAnswer(isBrief: Bool) -> [SegmentAnswer] { log.catalog.segmentsAnswer(isBrief: isBrief) }

    /// A committed entry of this node's log.
    func entryAnswer(_ index: UInt64) async throws(AdminError) -> EntryAnswer {
        let applied = committed.snapshot.state.index
        let result: Result<EntryAnswer, AdminError>?
        // This reads from the disk, so it needs a thread that may block.
        result = try? await NIOThreadPool.singleton.runIfActive { [catalog = log.catalog] in
            do throws(AdminError) { return .success(try catalog.entryAnswer(index, applied: applied)) } catch { return .failure(error) }
        }
        guard let result else { throw .internalError }
        return try result.get()
    }
}

extension SegmentCatalog {
    /// - Parameter isBrief: see ``LogBackend/segmentsAnswer(isBrief:)``.
    func segmentsAnswer(isBrief: Bool) -> [SegmentAnswer] {
        let all = segments()
        return all.enumerated().map { number, segment in
            let beganAt = LogPart(segment).beganAt
            let earlier = isBrief && number > 0 ? all[number - 1] : nil
            var answer = SegmentAnswer(
                firstIndex: segment.firstIndex, path: segment.path, bytes: segment.byteCount,
                gtidSetBefore: earlier == nil ? "\(segment.executedBefore.whole)" : nil, beganAt: beganAt > 0 ? UnixTime.text(beganAt) : nil
            )
            answer.gtidSetAdded = earlier.map { "\(segment.executedBefore.subtracting($0.executedBefore))" }
            return answer
        }
    }

    /// Reads an entry's header. This starts at the beginning of the entry's segment, and blocks.
    ///
    /// - Parameter applied: the last entry that this node has applied.
    /// - Throws: 404 for a later entry, 410 for one before the first segment, 500 if the entry cannot be read.
    func entryAnswer(_ index: UInt64, applied: UInt64) throws(AdminError) -> EntryAnswer {
        guard index > 0, index <= applied else {
            throw AdminError(
                .notFound, code: .noEntry, message: "entry \(index) is not committed on this node",
                hint: "This node has applied the entries up to \(applied).")
        }
        guard let segment = segment(holding: index) else {
            throw AdminError(
                .gone, code: .purged, message: "entry \(index) has been purged on this node",
                hint: "The oldest remaining entry is \(segments().first?.firstIndex ?? 0).")
        }
        let header: EntryHeader?
        do throws(LogError) { header = try segment.header(of: index) } catch {
            throw AdminError(
                .internalServerError, code: .unreadable, message: "entry \(index) cannot be read: \(error)",
                hint: "Run binlog-inspect --verify on this node's data directory.")
        }
        guard let header else { throw .internalError }
        return EntryAnswer(header)
    }
}

extension EntryAnswer {
    init(_ header: EntryHeader) {
        self.init(
            index: header.index, term: header.term, kind: Kind(header.kind),
            chain: [header.chain.low, header.chain.high].map(Self.hexadecimal).joined(), payloadChecksum: header.payloadChecksum)
    }

    /// The bytes in the order in which they are stored: little-endian.
    private static func hexadecimal(_ half: UInt64) -> String {
        let digits = String(half.byteSwapped, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

extension EntryAnswer.Kind {
    fileprivate init(_ kind: EntryKind) {
        switch kind {
        case .segment: self = .segment
        case .noop: self = .noop
        case .membership: self = .membership
        case .settings: self = .settings
        case .purge: self = .purge
        case .events: self = .events
        case .abort: self = .abort
        }
    }
}
