import LogFormat
import NIOCore
import NodeBase
import NodeConsensus

/// Runs the operator's `--failover-hook` on the leader. ``HookSchedule`` decides which calls are due, and ``HookRunner`` runs the program.
/// This type, on the thread of the ``DecisionLoop``, passes calls and results between the two, and commits the results to the cluster log.
struct HookDriver {
    /// Each view of the leader gets from here whether the primary change must wait for the hook.
    var schedule: HookSchedule
    /// Nil without `--failover-hook`.
    let runner: HookRunner?
    let writer: StepWriter
    let reporter: FailoverReporter
    let signal: WakeSignal
    private var consensus: Consensus { writer.consensus }

    /// Whether the program runs for a call that is due.
    var isRunning: Bool { schedule.wanted.contains { runner?.isRunning($0) == true } }

    /// Kills and forgets all calls. The next leader repeats unfinished ones, except `before-change` and outdated ones.
    mutating func reset() {
        schedule = HookSchedule(for: runner?.hook)
        runner?.keep(only: [])
    }

    /// Commits the results of the calls that have ended, kills the calls that are no longer due, and starts the new ones.
    /// - Returns: whether a result has arrived or was committed, so that the leader should decide again at once.
    mutating func reconcile(in term: UInt64) -> Bool {
        guard !signal.isStopped else { return false }
        let ended = runner?.removeFinished() ?? []
        for (call, failure) in ended { schedule.recordEnd(call, failure: failure, at: .now()) }
        let now = UnixTime.now.seconds
        var trial = consensus.committed.snapshot.state.settings
        if schedule.record(in: &trial, at: now) {
            // The hook has canceled a switchover. The command that requested it shows the primary's problems, so the reason goes there.
            if let reason = schedule.cancellation, let name = trial.failover.openPrimary?.name {
                reporter.updateStatus { $0.recordTaskEnd(at: name, failure: reason, at: .now()) }
            }
            return writer.commit(term: term) { [schedule] in schedule.record(in: &$0, at: now) }
        }
        guard ended.isEmpty else { return true }
        guard let runner else { return false }
        runner.keep(only: schedule.wanted)
        let new = schedule.wanted.filter { !runner.isRunning($0) }
        if !new.isEmpty, consensus.isConfirmedLeader(in: term) { for call in new { runner.start(call) { [signal] in signal.wake() } } }
        return false
    }
}
