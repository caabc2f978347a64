import Common
import LogFormat

/// Bugs that a run can have on purpose. They prove that the checks find them.
enum Sabotage: CaseIterable, Sendable {
    /// No disk makes anything durable when it syncs.
    case syncsDoNothing
    /// Term and vote are written but not synced.
    case forgetsVotes
    /// Term and vote become durable only with the entries that are written after them.
    case termAfterEntries
    /// A file is no longer synced after it was made shorter.
    case cutsAreNotSynced
    /// Writes are reported as durable when they are submitted.
    case completesBeforeWriting
    /// A node with an emptied data directory keeps its old identity.
    case wipedMemberVotes
    /// A leader acknowledges a transaction to the source when it proposes it.
    case acknowledgesProposals
    /// A leader acknowledges the last transaction that the source waits for when an earlier one is committed.
    case acknowledgesTooMuch
    /// A leader that connects to the source does not acknowledge what is committed already.
    case acknowledgesOnlyWhenAsked
    /// A leader never sends an ACK that flow control has held back.
    case forgetsHeldACK
    /// A leader acknowledges each heartbeat, also if the source has left out nothing.
    case acknowledgesHeartbeats
    /// A leader forgets the number of the last file when an epoch begins.
    case reusesFileNumbers
    /// A reader gets entries that are not committed.
    case servesUncommitted
    /// A leader confirms reads without asking the others.
    case confirmsReadsAlone
    /// The network turns refused votes into granted ones.
    case forgesVotes
    /// A node votes for a candidate whose log lacks entries.
    case ignoresCandidatesLogs
    /// A follower acknowledges one entry more than it has.
    case forgesAcknowledgements
    /// A follower accepts entries although its own previous entry differs.
    case ignoresPreviousEntries
    /// One voter less than a majority is enough to commit.
    case quorumIsOneShort
    /// Entries of older terms are committed when a majority has them.
    case commitsOlderTerms
    /// A leader offers entries that its own disk does not have yet.
    case offersBeforeDurable
    /// A follower commits offered entries that its own disk does not have yet.
    case commitsOffersBeforeDurable
    /// A follower commits what its leader's disk and its own have, also if two members are not a quorum.
    case commitsOffersWithoutQuorum
    /// A leader answers reads with its own commit index, although a follower has committed more.
    case readsForgetOffers
    /// Learners count as voters.
    case countsLearners
    /// In a joint configuration, the majority of the new voters is enough to commit.
    case commitsWithoutOutgoing
    /// In a joint configuration, the majority of the new voters is enough to elect a leader.
    case electsWithoutOutgoing
    /// A damaged file is replaced with a copy that was not checked.
    case takesUnverifiedCopies
    /// A follower replaces its log with one that begins with an uncommitted entry.
    case beginsAnewUncommitted
    /// A leader raises the feature level though some members have not reported what they support.
    case raisesLevelUnasked
    /// A learner of the standby region becomes a voter when it has caught up.
    case promotesRemoteLearner

    /// Changes the plan so that the bug has an effect.
    func adjust(_ plan: inout Plan) {
        switch self {
        case .acknowledgesTooMuch: plan.clients = 1000
        case .forgetsHeldACK: (plan.clients, plan.hasFlowControl, plan.faults) = (1, true, [.leaderDeath])
        case .acknowledgesOnlyWhenAsked:
            // With more clients, the ACK for a later transaction would help.
            plan.clients = 1
            plan.faults = [.leaderDeath, .leaderCutOff, .sourceGone]
        case .commitsWithoutOutgoing, .electsWithoutOutgoing:
            plan.nodes = max(3, plan.nodes)
            plan.faults = [.members, .members, .leaderDeath, .leaderCutOff, .partition]
            plan.faultGap = 200_000
        case .commitsOffersWithoutQuorum: plan.nodes = 5
        case .offersBeforeDurable, .commitsOffersBeforeDurable, .readsForgetOffers:
            plan.nodes = 3
            plan.faults += [.partition]
        case .confirmsReadsAlone:
            // An isolated leader must serve a read after the others have committed more.
            plan.nodes = max(3, plan.nodes)
            plan.faults = [.leaderCutOff, .leaderCutOff, .pause, .partition]
        case .takesUnverifiedCopies: plan.faults = [.rot]
        case .raisesLevelUnasked:
            plan.nodes = max(3, plan.nodes)
            plan.hasOlderBuilds = true
        default: plan.faults += [.death, .deathOfAll, .partition, .wipe, .members]
        }
    }
}
