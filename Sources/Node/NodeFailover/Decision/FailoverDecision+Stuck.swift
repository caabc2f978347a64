import LogFormat

/// Detects a primary that responds but cannot commit, because its disk is full or hangs. With `--stuck-after`, ``StepRules`` replace it.
///
/// This failover is as safe as that of an unreachable primary: the same log entry stops the ACKs, and the same risks of loss prevent it.
extension FailoverDecision {
    /// Whether the primary's commits have waited for its disk for the time of `--stuck-after`. This also counts while the session of an
    /// earlier task still holds the ``TaskLock`` there.
    package var isPrimaryStuck: Bool {
        guard let limit = view.settings.policy.stuckSeconds, let name = view.settings.openPrimary?.name,
            changeable(name) != nil || view[name].unsettledFacts != nil
        else { return false }
        return view[name].progress.diskSeconds >= limit
    }
}
