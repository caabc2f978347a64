import Common
import Glibc
import Job
import LogFormat
import LogStore
import NIOCore
import NIOPosix
import Networking

/// A node that is to continue without the other members, as its data directory shows it.
struct RemainingNode {
    let directory: String
    private let recovered: RecoveredLog
    private let state: LogState
    /// The names of members at whose addresses something answers.
    private var answering: Set<String> = []

    /// Reads the data directory, and changes nothing in it.
    init(_ typed: String) throws(ToolError) {
        directory = typed.count > 1 && typed.hasSuffix("/") ? String(typed.dropLast()) : typed
        do throws(LogError) { recovered = try StoredLog(directory: directory).recovered() } catch { throw ToolError(dataDirectory: error) }
        guard let state = recovered.state else { throw ToolError(.failure, "\(directory): the node has no log yet") }
        self.state = state
    }

    var name: String { recovered.identity.name }

    private var others: [Member] {
        state.membership.members.filter { $0.name != name || $0.incarnation != recovered.identity.incarnation }
    }

    /// Whether the node is the only member of a new cluster already.
    var isDone: Bool { others.isEmpty && !recovered.formerMembers.isEmpty }

    /// Whether a process uses the directory.
    private var isRunning: Bool {
        do throws(LogError) { try Log.checkIsFree(directory: directory) } catch { return error.code == .locked }
        return false
    }

    /// Finds out which members still run. If the directory is a copy, the node itself can be one of them.
    mutating func findAnswering() async {
        guard !isDone else { return }
        answering = await Self.answering(of: isRunning ? others : state.membership.members)
    }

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

    /// What to consider before the node continues alone; nil if no member answers.
    var warning: String? {
        guard !answering.isEmpty else { return nil }
        return
            "something is listening at the addresses of \(answering.sorted().joined(separator: ", ")). If these nodes are still running, "
            + "continue only if this data directory is a copy for a separate cluster. If it is not, the old and the new cluster can "
            + "store different transactions."
    }

    // MARK: - Changing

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

    func forceNewCluster() throws(ToolError) {
        do throws(LogError) {
            let options = LogOptions(name: name)
            let log = try Log.open(directory: directory, options: options)
            try log.forceNewCluster()
            log.stop()
            // The node gets its new identity when the directory is opened.
            try Log.open(directory: directory, options: options).stop()
        } catch { throw ToolError(dataDirectory: error) }
    }

    // MARK: - Showing

    var text: String {
        var table = Table(["node", name])
        table.add(["last entry", "\(state.index) of term \(state.term)"])
        table.add(["transactions", Wording.set("\(state.executed)")])
        if let run = state.openRun { table.add(["incomplete", run.gtid.map { "\($0)" } ?? Wording.absent]) }
        let names = others.map { "\($0.name) (\($0.peerAddress)\(answering.contains($0.name) ? ", reachable" : ""))" }
        table.add(["other members", names.isEmpty ? "none" : names.joined(separator: ", ")])
        return table.text + "\n" + Wording.paragraph(explanation) + (warning.map { "\n" + Wording.paragraph("Warning: " + $0) } ?? "")
    }

    private var explanation: String {
        guard !isDone else { return "\(name) is already the only member of its new cluster. Nothing was changed." }
        var text =
            "The node has all of these transactions. The other members may have stored and acknowledged later transactions. If the "
            + "upstream still has them, Kingbus reads them from there. If not, they are lost, and the loss can include commits that "
            + "a semi-sync primary confirmed to its clients."
        if isRunning { text += " kingbus-node is still running on this data directory; stop it first." }
        if state.openRun != nil { text += " The incomplete transaction will be discarded, and read again from its start." }
        if let url = state.settings.archive?.url { text += " The new cluster reads the archive \(url), but does not write to it yet." }
        return text
    }

    private static let archiveAdvice =
        "Archiving is paused. If this cluster replaces the former cluster, run kingbus-ctl archive resume. If this cluster is only "
        + "a copy, run kingbus-ctl archive off."

    var nextSteps: String {
        Wording.paragraph(
            "\(name) is the only member of a new cluster. Start kingbus-node with this data directory, and add nodes with empty data "
                + "directories. Never start the former members with their old data."
                + (state.settings.archive?.isDetached != false ? "" : " " + Self.archiveAdvice))
    }

    /// The node as `--output json` prints it.
    struct Result: Encodable {
        struct Member: Encodable {
            var name: String
            var peer: String
            /// Whether something answers at its address.
            var answers: Bool
        }

        var node: String
        var lastTerm: UInt64
        var lastIndex: UInt64
        var gtidSet: String
        var incompleteGTID: String?
        var otherMembers: [Member]
        /// Whether the node is the only member of a new cluster.
        var done: Bool

        enum CodingKeys: String, CodingKey {
            case node, done
            case lastTerm = "last_term"
            case lastIndex = "last_index"
            case gtidSet = "gtid_set"
            case incompleteGTID = "incomplete_gtid"
            case otherMembers = "other_members"
        }
    }

    func result(isDone: Bool) -> Result {
        Result(
            node: name, lastTerm: state.term, lastIndex: state.index, gtidSet: "\(state.executed)",
            incompleteGTID: state.openRun?.gtid.map { "\($0)" },
            otherMembers: others.map { .init(name: $0.name, peer: $0.peerAddress, answers: answering.contains($0.name)) }, done: isDone)
    }
}

extension ToolError {
    /// The error for a node's data directory. Damage is a plain failure here.
    package init(dataDirectory error: LogError) {
        var error = error
        let hint = error.hint
        error.hint = nil
        self.init(.failure, "\(error)", hint: hint)
    }
}
