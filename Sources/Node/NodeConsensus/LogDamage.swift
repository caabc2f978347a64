import LogFormat
import LogStore

/// A damaged file of the log. A copy from another member or from the archive must replace it before the node starts.
package struct LogDamage: Sendable {
    package var error: LogError
    /// The contents that the file must have.
    package var contents: ClosedSegment
    package var identity: MemberIdentity
    /// The log's last known state. It has the members of the cluster.
    package var state: LogState
    /// The last known settings of the archive; nil if there is none.
    package var archive: ArchiveSettings?
    /// This node's intact files. Other members may get copies of them.
    package var catalog: SegmentCatalog
    var commitIndex: UInt64
    /// Begins to replace the file, or continues to do so.
    package var begin: @Sendable () throws(LogError) -> IncomingSegment
    /// Puts the verified file in its place. The log must then be opened again.
    package var install: @Sendable (IncomingSegment) throws(LogError) -> Void
    /// Lets the log begin after the file, because the cluster has purged its entries. The log must then be opened again.
    package var leaveOut: @Sendable () throws(LogError) -> Void

    /// Whether the log may begin after the file if the cluster has purged its entries. All entries in the file must be known to be
    /// committed. Others may come from an earlier leader and have been replaced, and then everything after them would be wrong, too.
    package var mayBeLeftOut: Bool { contents.lastIndex <= commitIndex }

    package var others: [LogFormat.Member] { state.membership.members.filter { memberID($0) != memberID(identity) } }

    /// The damage that recovery has found; nil if other members cannot replace the file.
    package init?(_ error: LogError, of damaged: DamagedLog) {
        guard let contents = damaged.contents else { return nil }
        self.error = error
        self.contents = contents
        identity = damaged.identity
        state = damaged.state
        archive = damaged.settings.archive
        catalog = damaged.catalog
        commitIndex = damaged.commitIndex
        begin = { () throws(LogError) in try damaged.incomingSegment(contents) }
        install = { (incoming) throws(LogError) in try damaged.install(incoming) }
        leaveOut = { () throws(LogError) in try damaged.leaveOut(contents) }
    }

    /// The first damage in the closed segments with entries that are not applied yet; nil if they are intact. Recovery does not read these
    /// segments, but the node reads them right after its start.
    package init?(unappliedIn log: Log) {
        let recovered = log.recovered
        guard let state = recovered.state, state.membership.members.count > 1 || state.settings.archive != nil else { return nil }
        let applied = recovered.committedState?.index ?? 0
        for segment in log.catalog.segments() {
            guard let contents = log.catalog.closedSegment(at: segment.firstIndex)?.contents, contents.lastIndex > applied else { continue }
            do throws(LogError) {
                let scan = try log.scan(contents)
                while try scan.advance(over: contents.byteCount) {}
            } catch {
                self.error = error
                self.contents = contents
                identity = recovered.identity
                self.state = state
                archive = state.settings.archive
                catalog = log.catalog
                commitIndex = recovered.commitIndex
                begin = { () throws(LogError) in try log.incomingSegment(contents) }
                install = { (incoming) throws(LogError) in
                    try log.install(incoming)
                    log.stop()
                }
                leaveOut = { () throws(LogError) in
                    try log.leaveOut(contents)
                    log.stop()
                }
                return
            }
        }
        return nil
    }
}
