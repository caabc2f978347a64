import Common
import LogFormat
import LogStore
import NIOCore
import NIOEmbedded
import Raft
import TestSupport

@testable import NodeConsensus

extension Simulation {
    /// Starts to write what is submitted, as the log's thread does, unless the disk is writing.
    func startWriting(_ life: Life) {
        guard !life.isWriting, life.consensus.openWriteCount > 0 else { return }
        life.isWriting = true
        if sabotage == .completesBeforeWriting {
            life.consensus.persisted(count: life.consensus.openWriteCount)
            life.loop.run()
        }
        later(draw(20...100), on: life) { $0.write($1) }
    }

    private func write(_ life: Life) {
        let raft = life.consensus.raft
        let view = life.view
        guard let count = step(life, becoming: view) else { return }
        let record = life.node.record
        record.durable = view
        record.term = raft.term
        record.vote = raft.hardState.vote?.rawValue ?? 0
        let stall = max(life.node.diskStalledUntil, now) - now
        later(stall + draw(plan.writeTime) * life.node.diskSlowness, on: life) { simulation, life in
            life.isWriting = false
            if simulation.sabotage != .completesBeforeWriting { life.consensus.persisted(count: count) }
        }
    }

    /// Lets the log do what its thread does when nothing was submitted for a while.
    func writeIdle(_ life: Life) {
        guard !life.isWriting, life.consensus.openWriteCount == 0, chance(5) else { return }
        _ = step(life, becoming: life.view)
    }

    /// Writes what is submitted.
    ///
    /// - Returns: the number of completed writes; nil if the disk failed, which ends the node.
    private func step(_ life: Life, becoming view: [Mark]) -> Int? {
        do {
            return try life.log.step().count
        } catch {
            note(life.node, "cannot write: \(error.reason)")
            let record = life.node.record
            // Entries that the log was removing may be gone.
            record.durable.removeLast(record.durable.count - oracle.commonPrefix(record.durable, view))
            life.node.disk.mend()
            let isKill = error.reason != Self.deadReason && chance(50)
            end(life.node, isKill ? .kill : randomDeath())
            // Data that is only in the page cache looks stored until the machine loses power.
            if !isHealed, chance(50) {
                later(draw(50_000...1_500_000)) { if !$0.isHealed { $0.end(life.node, .powerCut($0.randomSurvival())) } }
            }
            return nil
        }
    }

    /// Ends the node if the error comes from its death in the middle of an operation.
    ///
    /// - Returns: whether it does.
    func endIfDead(_ life: Life, _ reason: String) -> Bool {
        guard reason.contains(Self.deadReason) else { return false }
        later(0, on: life) { $0.end($1.node, $0.randomDeath()) }
        return true
    }

    // MARK: - Readers

    /// Lets a reader read all visible entries.
    func read(_ life: Life) {
        let visible = sabotage == .servesUncommitted ? UInt64(life.node.record.durable.count) : life.consensus.committed.visibleIndex
        do { try life.follower.advance(through: visible, source) } catch {
            if endIfDead(life, "\(error)") { return }
            // The reader's connection ends, and it connects again.
            let code = (error as? LogError)?.code
            if code == .corruption && life.node.disk.hasAltered || code == .io && life.follower.isTooLate {
                life.follower = SegmentFollower(life.log.catalog)
                return
            }
            fail(Violation("a reader of \(life.node.name) through entry \(visible): \(error)"))
        }
    }

    /// Lets the other nodes report whether they have readers.
    func reportReaders(to life: Life) {
        for node in nodes where node !== life.node { life.consensus.setHasReaders(chance(60), at: node.id) }
    }

    /// Waits until the node has applied all entries that are committed now.
    func askForRead(_ life: Life) {
        let committed = UInt64(oracle.committed.count)
        life.consensus.catchUp { [unowned self, weak life] isCaughtUp in
            guard isCaughtUp, let life, life.node.life === life else { return }
            oracle.totals.reads += 1
            let index = life.consensus.appliedIndex
            guard index < committed else { return }
            fail(
                Violation("\(life.node.name) reports that it has caught up at \(index), and \(committed) were committed when it was asked"))
        }
    }
}
