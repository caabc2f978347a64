/// A plan consists of *parts*: its habits, tunings and settings, and the job, the changes, the workloads, the faults and the sequel of each
/// episode. They have numbers in this order, from 0.
extension LifePlan {
    var parts: [Int] {
        var numbers: [Int] = []
        _ = filtered {
            numbers.append($0)
            return true
        }
        return numbers
    }

    func keeping(_ parts: [Int]) -> LifePlan { filtered(parts.contains) }

    private func filtered(_ isKept: (Int) -> Bool) -> LifePlan {
        var number = -1
        func keep<Part>(_ parts: [Part]) -> [Part] {
            parts.filter { _ in
                number += 1
                return isKept(number)
            }
        }
        var plan = self
        plan.habits = keep(habits)
        plan.tunings = keep(tunings)
        plan.settings = keep(settings)
        plan.episodes = episodes.compactMap { episode in
            var episode = episode
            episode.job = keep([episode.job].compactMap(\.self)).first { $0 != .moveRegion || plan.has(.regions) }
            episode.changes = keep(episode.changes)
            episode.workloads = keep(episode.workloads).filter { $0 != .batch || plan.has(.visitors) }
            episode.events = keep(episode.events)
            episode.sequel = keep([episode.sequel].compactMap(\.self)).first
            let isEmpty = episode.changes.isEmpty && episode.workloads.isEmpty && episode.events.isEmpty
            return isEmpty && episode.job == nil && episode.sequel == nil ? nil : episode
        }
        // The faults of the older release are known.
        if plan.episodes.first?.job != .upgrade { plan.habits.removeAll { $0 == .olderRelease } }
        return plan
    }

    /// Leaves out ever smaller groups of parts, as long as the plan still fails.
    ///
    /// - Parameter tries: the most calls of `fails`.
    /// - Returns: the parts of the shortest plan that has failed.
    func partsNeeded(tries: Int, toFail fails: (LifePlan) async -> Bool) async -> [Int] {
        var (needed, triesLeft) = (parts, tries)
        var size = needed.count
        while size > 1 {
            size = (size + 1) / 2
            // The last parts are tried first, because those after the failure are never needed.
            var end = needed.count
            while end > 0, triesLeft > 0 {
                let start = max(0, end - size)
                let rest = Array(needed[..<start] + needed[end...])
                triesLeft -= 1
                if await fails(keeping(rest)) { needed = rest }
                end = start
            }
        }
        return needed
    }
}
