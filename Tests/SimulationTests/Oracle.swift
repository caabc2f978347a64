import Common
import LogFormat
import LogStore

@testable import NodeConsensus
@testable import Raft

/// Observes all nodes, and checks the rules that must always hold.
struct Oracle {
    struct Place: Hashable {
        var index: UInt64
        var term: UInt64
    }

    private struct Ballot: Hashable {
        var voter: MemberID
        var term: UInt64
    }

    private struct Election {
        var leader: MemberID
        /// The leader's log when it was elected.
        var view: [Mark]
    }

    /// The disks by the incarnation that wrote them, including incarnations that no longer exist.
    var records: [MemberID: MemberRecord] = [:]
    /// All committed entries; `committed[0]` is entry 1.
    private(set) var committed: [Mark] = []
    /// The term of the leader that committed each of them.
    private var committedIn: [UInt64] = []
    /// The last transaction that a client of the source knows to be committed.
    private(set) var reported: UInt64 = 0
    /// The last transaction that a node has applied.
    private var applied: UInt64 = 0
    private var chains: [Place: Chain] = [:]
    private var elections: [UInt64: Election] = [:]
    private var ballots: [Ballot: MemberID] = [:]
    private var rejected: Set<Place> = []
    private var executed: [UInt64: GTIDSet] = [:]
    /// The name that readers see of the file of the last entry that a node has applied.
    private var served: (index: UInt64, file: [UInt8]) = (0, [])
    var totals = Totals()

    /// The highest term that had a leader.
    var latestTerm: UInt64 { elections.keys.max() ?? 0 }

    /// Notes the first entry of all logs.
    mutating func found(_ mark: Mark) {
        committed = [mark]
        committedIn = [mark.term]
        chains[Place(index: 1, term: mark.term)] = mark.chain
    }

    /// The entries that are missing in a log that begins with entry `index`.
    func committed(before index: UInt64) -> [Mark] { Array(committed.prefix(Int(index) - 1)) }

    // MARK: - Logs

    /// Log matching: an entry with this index and term is the same on all nodes, and so are all entries before it.
    mutating func observe(_ mark: Mark, at index: UInt64, of name: String) throws {
        let place = Place(index: index, term: mark.term)
        guard let known = chains[place] else {
            chains[place] = mark.chain
            return
        }
        if known != mark.chain { throw Violation("log matching: \(name) has another entry \(index) of term \(mark.term) than others") }
    }

    /// Compares a log that was opened with the entries that its disk had made durable.
    mutating func observeRecovery(_ node: SimulatedNode, _ marks: [Mark], term: UInt64, vote: UInt64, commitIndex: UInt64) throws {
        let record = node.record
        for (offset, mark) in marks.enumerated() { try observe(mark, at: UInt64(offset) + 1, of: node.name) }
        let kept = commonPrefix(record.durable, marks)
        guard kept == record.durable.count else {
            throw Violation("\(node.name) made \(record.durable.count) entries durable, and after a restart has \(kept) of them")
        }
        guard term > record.term || (term == record.term && (record.vote == 0 || vote == record.vote)) else {
            throw Violation(
                "\(node.name) made term \(record.term) and its vote for \(record.vote) durable, and restarts with \(term) and \(vote)")
        }
        guard commitIndex <= marks.count, commonPrefix(committed, marks) >= commitIndex else {
            throw Violation(
                "\(node.name) has a commit index of \(commitIndex) after a restart, and its log differs from the committed entries")
        }
        record.durable = marks
        record.term = term
        record.vote = vote
    }

    func commonPrefix(_ left: [Mark], _ right: [Mark]) -> Int {
        // If two marks are equal, all marks before them are.
        var low = 0
        var high = min(left.count, right.count)
        while low < high {
            let middle = (low + high + 1) / 2
            if left[middle - 1] == right[middle - 1] { low = middle } else { high = middle - 1 }
        }
        return low
    }

    // MARK: - A node after each step

    mutating func observe(_ life: Life) throws {
        try observeLog(life)
        let term = life.consensus.raft.term
        guard term >= life.term else { throw Violation("\(life.node.name) goes back from term \(life.term) to \(term)") }
        life.term = term
        if life.isLeader { try observeLeader(life) }
        try observeDurable(life)
        try observeCommit(life)
        try observeApplied(life)
        life.configuration = life.consensus.raft.configurations.current
    }

    private mutating func observeLog(_ life: Life) throws {
        let consensus = life.consensus
        let last = consensus.raft.log.lastIndex
        guard consensus.factory.state.index == last else {
            throw Violation("\(life.node.name) has \(last) entries in `Raft` and \(consensus.factory.state.index) in its log")
        }
        let end = Mark(term: consensus.factory.state.term, chain: consensus.factory.state.chain)
        if UInt64(life.view.count) == last, life.view.last == end { return }
        var fresh: [Mark] = []
        var index = last
        while index > 0, let entry = consensus.tail[index] {
            let header = entry.header
            let mark = Mark(term: header.term, chain: header.chain)
            if index <= UInt64(life.view.count), life.view[Int(index) - 1] == mark { break }
            try OlderBuild.read(entry, at: life.node.level)
            fresh.append(mark)
            index -= 1
        }
        let previous = consensus.raft.log.previous
        if index > 0, index == previous.index, life.view.count < index || life.view[Int(index) - 1] != committed[Int(index) - 1] {
            // The follower has replaced its log, which now begins after the purged entries. These were committed.
            totals.snapshots += 1
            life.view = Array(committed.prefix(Int(index)))
        }
        guard index <= UInt64(life.view.count) else { throw Violation("\(life.node.name) has entry \(index), which no step has added") }
        if index < UInt64(life.view.count) {
            totals.truncations += 1
            life.view.removeLast(life.view.count - Int(index))
        }
        for mark in fresh.reversed() {
            life.view.append(mark)
            try observe(mark, at: UInt64(life.view.count), of: life.node.name)
        }
        guard life.view.last == end else { throw Violation("the end of \(life.node.name)'s log is not the last of its entries") }
    }

    /// Election safety and leader completeness.
    private mutating func observeLeader(_ life: Life) throws {
        let term = life.term
        if let known = elections[term] {
            guard known.leader == life.node.id else {
                throw Violation("election safety: \(life.node.name) and \(name(known.leader)) lead in term \(term)")
            }
            return
        }
        totals.elections += 1
        if life.configuration.configuration.isJoint { totals.jointElections += 1 }
        for voters in halves(life.consensus.raft.configuration) {
            let granted = voters.filter { voter in
                voter == life.node.id
                    ? life.node.record.term == term && life.node.record.vote == voter.rawValue
                    : ballots[Ballot(voter: voter, term: term)] == life.node.id
            }
            guard granted.count > voters.count / 2 else {
                throw Violation("\(life.node.name) leads in term \(term) with the votes of \(granted.map(name)) among \(voters.map(name))")
            }
        }
        elections[term] = Election(leader: life.node.id, view: life.view)
        let missing = commonPrefix(committed, life.view) + 1
        if missing <= committed.count, committedIn[missing - 1] < term {
            throw Violation("leader completeness: \(life.node.name) leads in term \(term) without the committed entry \(missing)")
        }
    }

    private func observeDurable(_ life: Life) throws {
        let index = life.consensus.raft.durableIndex
        guard index == 0 || (index <= UInt64(life.view.count) && life.node.record.holds(life.view[Int(index) - 1], at: index)) else {
            throw Violation("\(life.node.name) treats its entries up to \(index) as durable, and its disk has not synced them")
        }
    }

    private mutating func observeCommit(_ life: Life) throws {
        let index = life.consensus.raft.commitIndex
        guard index >= life.commitIndex else {
            throw Violation("\(life.node.name) goes back from commit index \(life.commitIndex) to \(index)")
        }
        defer { life.commitIndex = index }
        while committed.count < index { try commit(UInt64(committed.count) + 1, upTo: index, life) }
        guard index == 0 || life.view[Int(index) - 1] == committed[Int(index) - 1] else {
            throw Violation("\(life.node.name) commits an entry \(index) that differs from the committed one")
        }
    }

    /// Checks an entry that is committed for the first time: it is on the disks of a majority, and in the log of every later leader.
    private mutating func commit(_ index: UInt64, upTo last: UInt64, _ life: Life) throws {
        let mark = life.view[Int(index) - 1]
        let term = life.view[Int(last) - 1].term
        guard term == life.term else {
            throw Violation("\(life.node.name) commits entry \(last) of term \(term) by counting in term \(life.term)")
        }
        committed.append(mark)
        committedIn.append(term)
        if life.consensus.raft.role == .follower { totals.earlyCommits += 1 }
        let configuration = life.configuration.configuration
        if configuration.isJoint, life.configuration.index == index { totals.joints += 1 }
        func shortfall(in configuration: Configuration) -> String? {
            for voters in halves(configuration) {
                let holders = voters.filter { records[$0]?.holds(mark, at: index) ?? false }
                if holders.count <= voters.count / 2 { return "only \(holders.map(name)) of \(voters.map(name)) hold durably" }
            }
            return nil
        }
        // At a tick, a leader can append a configuration, and then count a completed write with it.
        if let text = shortfall(in: configuration), !life.isLeader || shortfall(in: life.consensus.raft.configuration) != nil {
            throw Violation("\(life.node.name) commits entry \(index), which \(text)")
        }
        for (later, election) in elections where later > term {
            guard index <= UInt64(election.view.count), election.view[Int(index) - 1] == mark else {
                throw Violation(
                    "leader completeness: \(life.node.name) commits entry \(index), and \(name(election.leader)) was elected in term \(later) without it"
                )
            }
        }
        if rejected.contains(Place(index: index, term: mark.term)) {
            throw Violation("entry \(index) of term \(mark.term) is committed, and its proposal was answered as rejected")
        }
    }

    /// The sets of voters that each need a majority.
    private func halves(_ configuration: Configuration) -> [[MemberID]] {
        [configuration.voters.members, configuration.outgoing.members].filter { !$0.isEmpty }
    }

    private mutating func observeApplied(_ life: Life) throws {
        let consensus = life.consensus
        guard consensus.appliedIndex != life.appliedIndex else { return }
        let name = life.node.name
        let snapshot = consensus.committed.snapshot
        let index = consensus.appliedIndex
        guard index > life.appliedIndex, index <= life.commitIndex else {
            throw Violation("\(name) applies \(index) after \(life.appliedIndex)")
        }
        guard snapshot.state.index == index, snapshot.state.chain == committed[Int(index) - 1].chain else {
            throw Violation("\(name) has applied other entries up to \(index) than the committed ones")
        }
        guard snapshot.visibleIndex <= index, snapshot.visibleIndex >= life.visibleIndex else {
            throw Violation("\(name) shows entries up to \(snapshot.visibleIndex), and has applied \(index)")
        }
        life.appliedIndex = index
        life.visibleIndex = snapshot.visibleIndex
        if let known = executed.updateValue(snapshot.state.executed, forKey: index), known != snapshot.state.executed {
            throw Violation("\(name) has executed other GTIDs up to entry \(index) than others: \(snapshot.state.executed), not \(known)")
        }
        let last = snapshot.state.executed.lastNumber(source: Source.id) ?? 0
        guard snapshot.state.executed == Source.set(through: last) else {
            throw Violation("\(name) has executed \(snapshot.state.executed): a transaction is missing")
        }
        applied = max(applied, last)
        guard index > served.index else { return }
        let file = snapshot.state.servedFile
        if snapshot.state.fileNumbering != nil, let before = BinlogName(served.file), let now = BinlogName(file), now.number < before.number
        {
            throw Violation("\(name) serves the file number \(now.number) after \(before.number)")
        }
        served = (index, file)
    }

    // MARK: - Messages

    /// A node sends only what its disk has made durable, and votes once in a term.
    mutating func observe(_ message: Message, from node: SimulatedNode) throws {
        let record = node.record
        switch message.body {
        case .voteResponse(isPreVote: false, isGranted: true):
            let ballot = Ballot(voter: message.from, term: message.term)
            if let other = ballots.updateValue(message.to, forKey: ballot), other != message.to {
                throw Violation("\(node.name) votes in term \(message.term) for \(name(other)) and for \(name(message.to))")
            }
            guard record.term == message.term, record.vote == message.to.rawValue else {
                throw Violation("\(node.name) votes in term \(message.term) before the vote is durable")
            }
        case .voteRequest(let request) where !request.isPreVote:
            guard record.term == message.term, record.vote == message.from.rawValue, UInt64(record.durable.count) >= request.last.index
            else {
                throw Violation("\(node.name) asks for votes in term \(message.term) before its own vote is durable")
            }
        case .appendAccepted(let index):
            guard UInt64(record.durable.count) >= index, record.term >= message.term else {
                throw Violation("\(node.name) acknowledges entry \(index) before the entry is durable")
            }
        default: break
        }
        if record.isWiped || message.from != node.id { throw Violation("\(node.name) sends a message as a member that no longer exists") }
    }

    // MARK: - Proposals, reads

    /// The source reports a transaction to its client as committed, and has reported those before it.
    mutating func report(through gtid: UInt64) throws {
        guard gtid <= applied else {
            throw Violation("the source reports transaction \(gtid) to its client as committed, and the log has only \(applied)")
        }
        reported = max(reported, gtid)
        totals.reported = Int(reported)
    }

    mutating func reject(_ place: Place) throws {
        rejected.insert(place)
        if place.index <= UInt64(committed.count), committed[Int(place.index) - 1].term == place.term {
            throw Violation("entry \(place.index) of term \(place.term) is committed, and its proposal is answered as rejected")
        }
    }

    mutating func count(log: Log) {
        let segments = log.catalog.segments()
        totals.segments = segments.count
        totals.aborts = segments.count { $0.abortedRunIndex > 0 }
    }

    func name(_ id: MemberID) -> String { records[id].map { $0.isWiped ? $0.name + " (wiped)" : $0.name } ?? "\(id)" }
}
