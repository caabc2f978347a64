/// Bugs that a simulated archive can have on purpose.
enum ArchiveSabotage: CaseIterable, Sendable {
    /// The leader takes every entry in its file for visible.
    case archivesUncommitted
    /// A segment is recorded as soon as it is uploaded.
    case recordsWithoutReadingBack
    /// A purge does not stop at the first segment that the archive lacks.
    case purgesUnarchived
    /// Segments are deleted as soon as the new floor is proposed.
    case deletesBeforeCommit
    /// The pieces of a segment are deleted before it is recorded.
    case deletesPiecesEarly
    /// The leader does not look for objects of another cluster.
    case skipsComparison
    /// A forced or restored cluster is not paused.
    case forcedClusterWrites
    /// A reader takes the next object in the listing, whether it continues the chain or not.
    case readsAcrossHole
    /// The leader does not look for a newer timeline that continues its own.
    case ignoresNewerTimelines
}
