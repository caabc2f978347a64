import BinlogInput
import BinlogReader
import Common
import MySQLClient
import MySQLWire

/// The part of the target's binlog that is after the inputs.
extension Target {
    /// What the server has executed at one moment.
    struct Executed {
        /// Empty unless the server is MySQL with `gtid_mode=ON`.
        var gtids = GTIDSet()
        var purged = GTIDSet()
        /// MariaDB's last transaction of each domain, and of each server in each domain.
        var position = MariaDBGTIDPosition()
        var state: [MariaDBGTID] = []
        var serverID: UInt32 = 0
        var hasBinlog = true
        /// The end of the binlog of MySQL without GTIDs; nil if the user may not see it.
        var end: (name: String, byteCount: UInt64)?

        /// Whether the server has executed selected transactions. If not, its binlog does not continue the inputs. Without GTIDs, only the
        /// server that wrote the inputs can be recognised.
        func continues(_ reach: LogReach) -> Bool {
            if !reach.selected.isEmpty { return !reach.selected.intersection(gtids).isEmpty }
            guard let first = reach.firstSelected?.mariaDBGTID else { return hasBinlog && reach.last?.end.format.serverID == serverID }
            return has(first)
        }

        private func has(_ gtid: MariaDBGTID) -> Bool {
            state.contains { $0.domain == gtid.domain && $0.server == gtid.server && $0.sequence >= gtid.sequence }
        }

        /// Whether the server has certainly not executed a transaction.
        ///
        /// - Parameters:
        ///   - name: One of ``TransactionNames``.
        ///   - mayBeCopy: Whether it may have the changes without their GTIDs. It then has no GTID of their origin at all.
        func lacks(_ name: String, mayBeCopy: Bool) -> Bool {
            if let gtid = try? GTID(parsing: name) {
                return !gtids.contains(gtid) && (!mayBeCopy || gtids.entries.contains { $0.source == gtid.source })
            }
            guard let gtid = try? MariaDBGTID(parsing: name) else { return false }
            return !has(gtid) && (!mayBeCopy || state.contains { $0.domain == gtid.domain && $0.server == gtid.server })
        }

        /// Whether it is certain that the inputs have all that was executed.
        func isReached(by reach: LogReach) -> Bool {
            if !reach.selected.isEmpty { return gtids.isSubset(of: covered(by: reach)) }
            return reach.firstSelected?.mariaDBGTID != nil && position.gtids.allSatisfy(reach.position.includes)
        }

        /// The transactions that need not be read.
        func covered(by reach: LogReach) -> GTIDSet {
            reach.hasRelayLog ? reach.gtids.union(purged.ranges(disjointFrom: reach.gtids)) : reach.gtids
        }
    }

    var binlog: BinlogServer { BinlogServer(credentials, tool: "flashback") }

    /// The end of the binlog, and its filters; nil if the user may not see them.
    func binlogStatus() -> ResultSet? {
        (try? query("SHOW MASTER STATUS")) ?? (try? query("SHOW BINARY LOG STATUS"))
    }

    func executed() throws(ToolError) -> Executed {
        let names = isMariaDB ? ["gtid_binlog_pos", "gtid_binlog_state"] : ["gtid_executed", "gtid_purged", "gtid_mode"]
        let answer = try query("SELECT " + (["server_id", "log_bin"] + names).map { "@@GLOBAL.\($0)" }.joined(separator: ", "))
        func text(_ column: Int) -> String { answer.text(row: 0, column: column) ?? "" }
        var executed = Executed(serverID: UInt32(text(0)) ?? 0, hasBinlog: text(1) == "1")
        do {
            if isMariaDB {
                executed.position = try MariaDBGTIDPosition(parsing: text(2))
                executed.state = try text(3).split(separator: ",").map { try MariaDBGTID(parsing: $0) }
            } else {
                (executed.gtids, executed.purged) = (try GTIDSet(parsing: text(2)), try GTIDSet(parsing: text(3)))
                if text(4) != "ON" { executed.end = try? binlog.files().last }
            }
        } catch { throw ToolError(.failure, file: name, "cannot read the server's GTIDs: \(error)") }
        return executed
    }

    /// Copies the transactions that the server has executed, and that the inputs lack. Those after `executed` are left out, because a busy server
    /// never stops writing.
    ///
    /// - Returns: nil if the binlog shows that another server, with the same server id, wrote the inputs.
    /// - Throws: if they are purged, the user may not read them, or they do not fit into the folder.
    func copyLater(than reach: LogReach, upTo executed: Executed, into folder: String) throws(ToolError) -> LaterCopy? {
        let copy = LaterCopy(into: folder)
        if reach.selected.isEmpty {
            guard try copyByPosition(reach, executed, copy) else { return nil }
        } else {
            try copyByGTIDs(reach, executed, copy)
        }
        try copy.endFile()
        return copy
    }

    private func copyByGTIDs(_ reach: LogReach, _ executed: Executed, _ copy: LaterCopy) throws(ToolError) {
        var wanted = executed.gtids.subtracting(executed.covered(by: reach))
        // A copy that was made by GTIDs may also lack earlier transactions of other origins. Only the server's order shows which are earlier.
        var opening = reach.opening.flatMap { first in
            let isInBinlog = executed.gtids.contains(first) && !executed.purged.contains(first)
            return isInBinlog && wanted.entries.contains { $0.source != first.source || $0.tag != first.tag } ? first : nil
        }
        if opening != nil { wanted = wanted.subtracting(executed.purged) }
        let purged = wanted.intersection(executed.purged)
        guard purged.isEmpty else { throw ToolError(.failure, file: name, "the server has purged \(purged) from its binlog") }
        guard !wanted.isEmpty else { return }
        let earliest = reach.hasRelayLog ? reach.firstSelected?.commitTime ?? 0 : 0
        var left = wanted.count
        var requested = wanted
        if let opening { requested.insert(opening) }
        try binlog.read(from: .gtids(lacking: executed.gtids.subtracting(requested))) { header, walk, _ in
            try copy.take(header, &walk) { head in
                guard left > 0 else { return nil }
                if head.gtid == opening { opening = nil }
                guard let gtid = head.gtid, wanted.contains(gtid) else { return false }
                left -= 1
                return opening == nil && head.commitTime >= earliest
            }
        }
        guard left == 0 else { throw ToolError(.failure, file: name, "its binlog does not contain \(wanted.subtracting(copy.gtids))") }
    }

    /// Looks for the last transaction of the inputs in the server's files, and copies what follows it.
    ///
    /// - Returns: false if the server has other transactions there.
    private func copyByPosition(_ reach: LogReach, _ executed: Executed, _ copy: LaterCopy) throws(ToolError) -> Bool {
        guard let (last, end) = reach.last else { return false }
        let names = try binlog.files().map(\.name)
        guard !names.isEmpty else { return false }
        // Several files may have been begun in the same second. So the search begins one file earlier.
        func isEarly(_ head: BinlogServer.Head) -> Bool {
            last.mariaDBGTID.map { !head.position.includes($0) } ?? (head.format?.timestamp ?? 0 < end.format.timestamp)
        }
        let first = names[try binlog.lastFile(of: names, where: isEarly)]
        let head = try binlog.head(of: first)
        var isAfter = false
        if let gtid = last.mariaDBGTID {
            isAfter = head.position.includes(gtid)
            if isAfter, !head.position.gtids.allSatisfy(reach.position.includes) { throw purged(before: first) }
        } else if head.format?.timestamp ?? 0 > end.format.timestamp {
            throw purged(before: first)
        }
        var position = reach.position
        var format: EventHeader?
        var isAtEnd = false
        try binlog.read(from: .beginning(of: first)) { header, walk, file in
            if header.type == .formatDescription { format = header }
            if let limit = executed.end, file == limit.name, walk.reader.offset >= limit.byteCount { isAtEnd = true }
            if last.mariaDBGTID == nil, !isAfter {
                guard format?.timestamp ?? 0 <= end.format.timestamp else { return false }
                isAfter =
                    format?.timestamp == end.format.timestamp && header.endPosition == end.header.endPosition
                    && header.timestamp == end.header.timestamp && header.type == end.header.type
                    && !isCopy(end.path, ofOtherThan: file, names)
            }
            return try copy.take(header, &walk) { head in
                guard let gtid = head.mariaDBGTID else { return isAtEnd ? nil : isAfter }
                if gtid == last.mariaDBGTID {
                    isAfter = head.header.timestamp == last.header.timestamp
                    return isAfter ? false : nil
                }
                if isAfter, executed.position.gtids.allSatisfy(position.includes) { return nil }
                guard isAfter, !position.includes(gtid) else { return false }
                position.advance(to: gtid)
                return true
            }
        }
        return isAfter
    }

    /// Whether an input has the name of another file of the server.
    private func isCopy(_ path: String, ofOtherThan file: String, _ names: [String]) -> Bool {
        names.contains { $0 != file && path.hasSuffix("/\($0)") }
    }

    private func purged(before file: String) -> ToolError { ToolError(.failure, file: name, "binlog files before \(file) were purged") }
}
