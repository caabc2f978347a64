import Testing

/// If a job is meant to send other statements now, record it again as `docs/internals/developing.md` describes.
///
/// Jobs catch the signals of the process, so they run one at a time.
@Suite(.serialized) struct InterruptionTests {
    private static let jobs = [
        "apply", "servers-add", "clone", "attach", "leave", "pitr", "pitr-abort", "restore", "flashback-apply", "flashback-repair",
        "flashback-rewind",
    ]

    @Test(arguments: jobs)
    func `a job that is interrupted after any statement fails, and finishes its work when it is repeated`(job: String) async throws {
        let pairs = try RecordedRun.pairs(of: job)
        try #require(pairs.count > 1 && pairs.last?.first.unsent == nil)
        try #require(pairs.dropLast().map(\.first.changeCount) == Array(pairs.indices.dropLast()))
        for (first, second) in pairs {
            let player = Player(first)
            // After the COMMITs of its last part and of its end, a repair only looks whether the accident goes on. If that fails, it warns.
            let rest = pairs.dropLast().dropFirst(max(0, first.changeCount - 2))
            let isDone = job == "flashback-repair" && rest.allSatisfy { $0.first.unsent?.text == "COMMIT" }
            for requests in 0... {
                let place: Comment = "after \(first.changeCount) changes and \(requests) more requests"
                let outcome = await player.play(cutAfter: requests)
                try #require(outcome.mismatch == nil, "\(place): \(outcome.mismatch ?? "")")
                if first.unsent != nil, !isDone {
                    try #require(outcome.error != nil && outcome.isCut, "\(place): \(String(describing: outcome))")
                }
                if !outcome.isCut { try #require(outcome.error == nil && outcome.omitted == nil, place) }
                if outcome.hasReachedEnd || !outcome.isCut { break }
            }
            // Questions and settings leave nothing at the servers, so one repetition stands for all these interruptions.
            let place = "repeated after \(first.changeCount) changes"
            let outcome = await Player(second).play()
            try #require(outcome.mismatch == nil, "\(place): \(outcome.mismatch ?? "")")
            try #require(outcome.error == nil && outcome.omitted == nil, "\(place)")
        }
    }
}
