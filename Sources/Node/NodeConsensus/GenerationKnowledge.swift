import LogFormat

/// What a node knows about the generations of its cluster, and whether a higher one has replaced its own.
///
///     var knowledge = GenerationKnowledge()
///     knowledge.follow(settings.failover, isMember: true)
///     knowledge.record(mark.generation, at: "server db2")
///     if let replacement = knowledge.replacement { … }
package struct GenerationKnowledge: Hashable, Sendable {
    /// A claimed generation, and where this node has found it.
    package struct Sighting: Hashable, Sendable {
        package var generation: Generation
        /// Such as "server db2", "node kb4" or "the archive".
        package var source: String

        package init(_ generation: Generation, at source: String) { (self.generation, self.source) = (generation, source) }
    }

    /// The generation that the node's log has claimed, or waits to claim. The leader may have claimed it already, so it replaces nothing.
    private var own: Generation = .first
    private var isMember: Bool = false
    private var highest: Sighting?
    /// Set if the cluster was replaced. It never becomes nil again, and its generation only rises.
    package private(set) var replacement: Sighting?

    /// - Parameter replacement: what an earlier process has saved.
    package init(replacement: Sighting? = nil) { (self.replacement, highest) = (replacement, replacement) }

    /// The highest generation that was recorded; `first` if there was none.
    package var highestSeen: Generation { highest?.generation ?? .first }

    /// Takes over the state at the end of the node's log.
    ///
    /// - Parameter isMember: whether the log has the entry that added this node. Until then, a joining node reads the past of its cluster,
    ///   and may not have reached the recovery yet. It would take its own cluster's generation for a higher one.
    package mutating func follow(_ failover: FailoverSettings, isMember: Bool) {
        let next = failover.recovery?.generation ?? .first
        // The servers were removed, and the recovery was given up. What was seen at them no longer concerns this cluster.
        if next < own { highest = replacement }
        (own, self.isMember) = (next, isMember)
        judge()
    }

    /// Records a generation that a cluster with this cluster's id has claimed.
    package mutating func record(_ generation: Generation, at source: String) {
        guard generation > highestSeen else { return }
        highest = Sighting(generation, at: source)
        judge()
    }

    private mutating func judge() {
        if replacement != nil || isMember && highestSeen > own { replacement = highest }
    }
}
