/// A deliberate bug, which ``RecoverySimulation`` must find.
enum RecoverySabotage: CaseIterable, Sendable {
    /// A generation is the number of recoveries so far, so two recoveries from one past get the same one.
    case countsGenerations
    /// A recovered cluster ignores the signs of the old one.
    case claimsBesideLiveCluster
    /// `recover` does not append what the archive has. That step is only a model here; RecoverNewerLogTests run the real one.
    case skipsArchive
    /// A node does not save that it was replaced.
    case forgetsReplacement
    /// A proxy does not read its state file.
    case proxyGoesBack
    /// A node believes a generation that any client sends.
    case trustsUnsigned
    /// Abandoned transactions are rolled back without an operator.
    case undoesAbandoned
    /// A server counts as compared if the log has all its GTIDs.
    case trustsCoveredGTIDs
    /// The names of a recovered cluster's files do not contain its generation.
    case reusesFileNames
    /// A recovered cluster stores the rows that were rolled back at its primary. DumpAssemblerTests run the real step.
    case readsRolledBackRows
    /// A recovery from a standby node keeps the entries that the node does not know to be committed.
    case keepsLearnerTail
}
