import FoundationEssentials
import Glibc
import Raft

/// Stores what members have reported about their data directories, for the next run of this process.
///
/// Such reports stay true forever. So if the file is lost or old, this node may accept an older copy of a directory, but it never refuses
/// an intact one.
package struct PeerMemoryFile: Sendable {
    private struct Record: Codable {
        var member: UInt64
        var run: UInt64
        var ballot: UInt64
        var keptIndex: UInt64
    }

    let path: String

    package init(path: String) { self.path = path }

    /// Empty if there is no such file, or it is damaged.
    func read() -> [MemberID: PeerMemory] {
        guard let data = FileManager.default.contents(atPath: path), let records = try? JSONDecoder().decode([Record].self, from: data)
        else { return [:] }
        var memories: [MemberID: PeerMemory] = [:]
        for record in records {
            guard let member = MemberID(rawValue: record.member) else { continue }
            memories[member] = PeerMemory(run: record.run, ballot: record.ballot, keptIndex: record.keptIndex)
        }
        return memories
    }

    /// Replaces the file. This may block.
    func write(_ memories: [MemberID: PeerMemory]) throws {
        let records = memories.sorted { $0.key < $1.key }.map { member, memory in
            Record(
                member: member.rawValue, run: memory.run, ballot: memory.ballot, keptIndex: memory.keptIndex)
        }
        try JSONEncoder().encode(records).write(to: URL(filePath: path), options: .atomic)
        // Foundation lets all users read a new file, unlike the other files of the data directory.
        var status = stat()
        if stat(path, &status) == 0 { chmod(path, status.st_mode & 0o640) }
    }
}
