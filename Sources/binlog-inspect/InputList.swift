import BinlogInput
import Common
import Glibc
import MySQLClient
import MySQLWire

/// The inputs in the order in which they are read, with what is asked about them beforehand.
struct InputList {
    private(set) var all: [String]
    /// The logins of servers. A password that is typed is needed several times.
    private(set) var logins: [String: Credentials] = [:]
    /// Whether the same transaction may be in several inputs.
    let mayOverlap: Bool
    let hasOnlyFiles: Bool

    init(_ inputs: [String], _ options: InspectOptions) {
        all = inputs
        for input in inputs where InputKind(of: input) == .server {
            // The reading reports errors.
            logins[input] = try? Credentials(for: try MySQLURL(parsing: input), passwordFile: options.passwordFile)
        }
        hasOnlyFiles = inputs.allSatisfy { [.file, .standardInput].contains(InputKind(of: $0)) }
        let names = hasOnlyFiles && inputs.count > 1 ? inputs.map(NumberedName.init(ofFile:)) : []
        let isSeries = zip(names, names.dropFirst()).allSatisfy { $0 != nil && $0?.stem == $1?.stem && $0?.number ?? 0 < $1?.number ?? 0 }
        // Among files, --verify reports a repetition as damage. A position leaves out what a later input may have.
        let hasPositions = options.startPosition > 0 || options.stopPosition != nil
        mayOverlap = inputs.count > 1 && !hasPositions && (!hasOnlyFiles || !isSeries && !options.verify)
        // The definitions of tables are found in the order of the log, and those of all files together. --follow means the last input as typed.
        guard mayOverlap, !hasOnlyFiles, !options.follows, !inputs.contains("-") else { return }
        let found = inputs.map { (input: $0, beginning: self.beginning(of: $0, options)) }
        let files = found.filter { InputKind(of: $0.input) == .file }
        let groups = [files] + found.filter { InputKind(of: $0.input) != .file }.map { [$0] }
        all = groups.sorted { $0.first?.beginning?.missing.count ?? 0 < $1.first?.beginning?.missing.count ?? 0 }.flatMap {
            $0.map(\.input)
        }
    }

    /// Refuses a file that was begun before the first one. A file that is out of order in another way leaves a gap: see ``InputGaps``.
    func checkOrder() throws(ToolError) {
        guard hasOnlyFiles, all.count > 1, let start = LogBeginning(ofLocal: all[0])?.missing else { return }
        let firstName = NumberedName(all[0])
        for input in all.dropFirst() where InputKind.isReadableTwice(input) {
            let isEarlier: Bool
            if let name = NumberedName(input), let firstName, name.stem == firstName.stem {
                isEarlier = name.number < firstName.number
            } else {
                let missing = LogBeginning(ofLocal: input)?.missing ?? GTIDSet()
                isEarlier = access(input, R_OK) == 0 && missing != start && missing.isSubset(of: start)
            }
            guard isEarlier else { continue }
            throw ToolError(.usage, file: input, "this file was begun before \(all[0])", hint: "specify the inputs in chronological order")
        }
    }

    private func beginning(of input: String, _ options: InspectOptions) -> LogBeginning? {
        if let archive = options.archives[input] { return LogBeginning(of: archive) }
        guard let login = logins[input] else { return LogBeginning(ofLocal: input) }
        return LogBeginning(of: BinlogServer(login, tool: InspectOptions.tool), firstFile: login.url.path)
    }
}
