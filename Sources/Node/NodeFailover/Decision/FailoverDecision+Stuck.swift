import Common
import LogFormat

/// A primary that answers, but cannot commit.
///
/// Replacing it is as safe as replacing a silent one: the same entry closes it, and the same risks of loss prevent that.
extension FailoverDecision {
    /// Whether the primary has waited for its disk for as long as the settings allow.
    package var isPrimaryStuck: Bool {
        guard let limit = view.settings.policy.stuckSeconds, let name = view.settings.openPrimary?.name,
            facts[name] != nil || view.unsettled[name] != nil
        else { return false }
        return view.progress[name]?.diskSeconds ?? 0 >= limit
    }
}
