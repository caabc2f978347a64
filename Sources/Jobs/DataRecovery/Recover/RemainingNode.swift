import Common
import Glibc
import LogFormat
import LogStore
import NIOCore
import NIOPosix
import Networking

/// A node that is to continue without the other members, as its data directory shows it.
struct RemainingNode: Sendable {
    let recovered: RecoveredLog
    let state: LogState
    /// Whether an interrupted restore has begun to replace this log.
    let isBeingReplaced: Bool
    private let log: StoredLog

    /// Reads the data directory, and changes nothing in it.
    ///
    /// - Throws: ``ToolError``: `usage` if it has no log; `damaged` if no node can start on its log.
    init(_ directory: String, replacement: Replacement? = nil) throws(ToolError) {
        do throws(LogError) {
            let replaced = try StoredLog.replacedByRestore(in: directory)
            log = if let replaced { replaced } else { try StoredLog(directory: directory) }
            isBeingReplaced = replaced != nil
        } catch { throw ToolError(dataDirectory: error, code: .usage) }
        if case .admitted = replacement?.stage {
            throw ToolError(.usage, "\(directory): the node has given up its log to join a newer cluster")
        }
        do throws(LogError) { recovered = try log.recovered() } catch {
            throw ToolError(dataDirectory: error, code: error.code == .corruption ? .damaged : .failure)
        }
        guard let state = recovered.state else { throw ToolError(.usage, "\(directory): the node has no log yet") }
        self.state = state
    }

    var name: String { recovered.identity.name }

    /// The last state that the node knows to be committed.
    var committed: LogState { recovered.committedState ?? state }

    /// Whether the log ends with entries that a recovery must not keep; see ``LogState/recoveryDropsTail(of:)``.
    var hasUnsafeTail: Bool {
        guard recovered.commitIndex < state.index, recovered.committedState != nil, !hasLeftCluster else { return false }
        // While the votes move, only one of the two states may show the node as a learner.
        return [committed, state].contains { $0.recoveryDropsTail(of: name) }
    }

    /// An interrupted recovery may have made the node the only member, without recording that this is committed.
    private var hasLeftCluster: Bool { others.isEmpty && !recovered.formerMembers.isEmpty }

    var others: [Member] {
        state.membership.members.filter { $0.name != name || $0.incarnation != recovered.identity.incarnation }
    }

    /// Whether a process uses the directory.
    var isRunning: Bool {
        do throws(LogError) { try Log.checkIsFree(directory: log.path) } catch { return error.code == .locked }
        return false
    }

    /// Whether the node is the only member of a new cluster already, and a recovery has nothing to add.
    ///
    /// A node that has run since its recovery needs another generation: it may be a backup, whose original has claimed this one.
    ///
    /// - Parameter seen: the highest generation outside its log.
    func isRecovered(above seen: Generation, isDetached: Bool) throws(ToolError) -> Bool {
        let (failover, upstream) = (state.settings.failover, state.settings.upstream)
        guard others.isEmpty, !recovered.formerMembers.isEmpty else { return false }
        if isDetached { return failover.servers.isEmpty && upstream.urls.isEmpty && state.settings.archive?.isDetached != false }
        guard !failover.servers.isEmpty else { return seen <= failover.generation }
        guard failover.awaitsClaim, failover.recovery?.generation ?? .first > seen, let term = recovered.termRuns.last else { return false }
        return try header(of: term.firstIndex)?.kind == .membership
    }

    // MARK: - Entries

    /// Whether the log has a segment that begins with the same state.
    func hasBeginning(of segment: Segment) -> Bool {
        log.segments.first { $0.firstIndex == segment.firstIndex }.flatMap { StoredLog.startState(ofSegment: $0.path) }?.chain
            == segment.startState.chain
    }

    /// Nil if the log does not have the entry.
    func header(of index: UInt64) throws(ToolError) -> EntryHeader? {
        index > state.index ? nil : try header(inSegmentHolding: index) { $0.index == index }
    }

    /// The first matching entry of a segment.
    func header(inSegmentHolding index: UInt64, where matches: (EntryHeader) -> Bool) throws(ToolError) -> EntryHeader? {
        guard index <= state.index, let file = log.segments.last(where: { $0.firstIndex <= index }) else { return nil }
        do throws(LogError) {
            var reader = SegmentReader(
                segment: try .reading(try RealFileSystem().openDecrypting(file.path), firstIndex: file.firstIndex, contents: nil))
            while let header = try reader.nextEntry(through: state.index) { if matches(header) { return header } }
            return nil
        } catch { throw ToolError(dataDirectory: error) }
    }

    // MARK: - The host

    /// The names of the members at whose addresses something answers.
    static func answering(of asked: [Member]) async -> Set<String> {
        await withTaskGroup(of: String?.self) { group in
            for member in asked {
                guard let address = HostPort(parsing: member.peerAddress) else { continue }
                group.addTask {
                    let loop = MultiThreadedEventLoopGroup.singleton.next()
                    return try? await Connector(timeout: .seconds(3)).connect(to: address, on: loop) { channel in
                        channel.close(promise: nil)
                        return member.name
                    }.get()
                }
            }
            return await group.reduce(into: []) { names, name in if let name { names.insert(name) } }
        }
    }

    /// - Throws: ``ToolError`` if a node runs in the directory, or would not be able to use the files that this process creates.
    static func checkIsFree(_ directory: String) throws(ToolError) {
        var status = stat()
        if geteuid() == 0, stat(directory, &status) == 0, status.st_uid != 0 {
            let owner = getpwuid(status.st_uid).map { String(cString: $0.pointee.pw_name) } ?? "#\(status.st_uid)"
            throw ToolError(
                .usage, "\(directory) is owned by the user \(owner), who could not use files created there by root",
                hint: "run the command as that user, with sudo -u \(ShellText.word(owner))")
        }
        do throws(LogError) { try Log.checkIsFree(directory: directory) } catch { throw ToolError(dataDirectory: error) }
    }
}

extension ToolError {
    /// The error for a node's data directory. By default, damage is a plain failure here.
    package init(dataDirectory error: LogError, code: Code = .failure) {
        var error = error
        let hint = error.hint
        error.hint = nil
        self.init(error.code == .noSecret ? .notPermitted : code, "\(error)", hint: hint)
    }
}
