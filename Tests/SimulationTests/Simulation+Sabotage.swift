import Common
import LogFormat
import TestSupport

@testable import LogStore
@testable import NodeConsensus
@testable import Raft

/// The effects of ``Sabotage``.
extension Simulation {
    static func damage(_ disk: SimulatedFileSystem, _ sabotage: Sabotage) {
        switch sabotage {
        case .syncsDoNothing: disk.setIgnoresSyncs { _ in true }
        case .forgetsVotes: disk.setIgnoresSyncs { $0.path == DataDirectory(path: "/data").hardState }
        case .termAfterEntries: disk.setDelaysSyncs { $0.path == DataDirectory(path: "/data").hardState }
        case .cutsAreNotSynced: disk.setIgnoresSyncs(where: \.wasCut)
        default: break
        }
    }

    /// Changes a message before a node receives it.
    func tamper(_ incoming: inout IncomingMessage, _ life: Life) {
        guard let sabotage else { return }
        let raft = life.consensus.raft
        switch (sabotage, incoming.message.body) {
        case (.forgesVotes, .voteResponse(isPreVote: false, isGranted: false)):
            incoming.message.body = .voteResponse(isPreVote: false, isGranted: true)
        case (.ignoresCandidatesLogs, .voteRequest(var request)):
            if raft.log.last.isAtLeastAsUpToDate(as: request.last), raft.log.last.term <= incoming.message.term {
                request.last = raft.log.last
                incoming.message.body = .voteRequest(request)
            }
        case (.electsWithoutOutgoing, .voteResponse):
            for member in raft.configuration.outgoing.members where member != incoming.message.from {
                guard !raft.configuration.voters.contains(member), !raft.ballots.contains(where: { $0.member == member }) else { continue }
                life.consensus.raft.ballots.append((member, true))
            }
        case (.offersBeforeDurable, .append(let append)) where incoming.message.term == raft.term:
            life.consensus.raft.offeredIndex = append.previous.index + UInt64(append.entries.count)
        case (.commitsOffersBeforeDurable, .offer(let index)) where raft.log.term(at: index) == incoming.message.term:
            incoming.message.body = .commit(commitIndex: index)
        case (.forgesAcknowledgements, .appendAccepted(let index)):
            incoming.message.body = .appendAccepted(matchIndex: min(index + 1, raft.log.lastIndex))
        case (.ignoresPreviousEntries, .append(var append)):
            if let term = raft.log.term(at: append.previous.index), append.entries.first.map({ $0.term >= term }) ?? true {
                append.previous.term = term
                incoming.message.body = .append(append)
            }
        case (.beginsAnewUncommitted, .append(var append)):
            guard incoming.entries.first?.header.kind == .segment, append.previous.index > raft.log.lastIndex else { break }
            let index = append.previous.index + 1
            append.entries = [append.entries[0]]
            append.configurations = []
            append.isSnapshot = true
            append.commitIndex = index
            incoming.message.body = .append(append)
            incoming.entries = [incoming.entries[0]]
        default: break
        }
    }

    /// Lets a leader break a rule after each step.
    func sabotage(_ life: Life) {
        guard let sabotage, life.isLeader else { return }
        let raft = life.consensus.raft
        if sabotage == .confirmsReadsAlone {
            for peer in raft.peers.indices { life.consensus.raft.peers[peer].readRound = raft.reads.round }
            life.consensus.raft.answerReads()
            life.consensus.pump()
        }
        if sabotage == .promotesRemoteLearner { promoteRemoteLearner(by: life) }
        if sabotage == .readsForgetOffers { life.consensus.raft.offeredIndex = 0 }
        if sabotage == .commitsOffersWithoutQuorum, raft.log.term(at: raft.durableIndex) == raft.term {
            for follower in nodes.compactMap(\.life) where follower.consensus.raft.leader == raft.id && follower.term == raft.term {
                let index = min(raft.durableIndex, follower.consensus.raft.durableIndex)
                guard follower !== life, follower.consensus.raft.log.term(at: index) == raft.term else { continue }
                follower.consensus.raft.commit(through: index)
            }
        }
        guard let index = wrongCommitIndex(raft, sabotage), index > raft.commitIndex, index <= raft.log.lastIndex,
            sabotage == .commitsOlderTerms || raft.log.term(at: index) == raft.term
        else { return }
        note(life.node, "commits through \(index) against the rules")
        life.consensus.raft.commit(through: index)
        life.consensus.pump()
    }

    private func wrongCommitIndex(_ raft: Raft, _ sabotage: Sabotage) -> LogIndex? {
        let configuration = raft.configuration
        switch sabotage {
        case .quorumIsOneShort:
            let reached = configuration.voters.members.map { raft.matchIndex(of: $0) ?? 0 }.sorted(by: >)
            return reached.count > 1 ? reached[reached.count / 2 - 1] : nil
        case .commitsOlderTerms: return configuration.committedIndex(raft.matchIndex(of:))
        case .countsLearners: return Majority(configuration.members).committedIndex(raft.matchIndex(of:))
        case .commitsWithoutOutgoing: return configuration.voters.committedIndex(raft.matchIndex(of:))
        default: return nil
        }
    }
}
