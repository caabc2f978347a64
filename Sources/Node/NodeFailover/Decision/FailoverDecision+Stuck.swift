import Common
import LogFormat

/// A primary that answers, but cannot commit.
///
/// Replacing it is as safe as replacing a silent one: the same entry closes it, and the same risks of loss prevent that.
extension FailoverDecision {
    /// Whether the primary has waited for its disk for as long as the settings allow.
    package var isPrimaryStuck: Bool {
        guard let limit = view.settings.policy.stuckSeconds, let name = view.settings.openPrimary?.name,
            changeable(name) != nil || view[name].unsettledFacts != nil
        else { return false }
        return view[name].progress.diskSeconds >= limit
    }
}
