@testable import NodeConsensus
@testable import NodeUpstream

/// The part of a node that reads from the source while the node leads.
final class SimulatedUpstream {
    /// The term in which consensus allows it; nil if it does not.
    var term: UInt64?
    /// A connection is being made, or is open.
    var isConnected = false
    /// Counts connections, so that answers to an earlier one are ignored.
    var connection = 0
    var dump: Dump?

    struct Dump {
        var source: SourceDump
        var assembler: DumpAssembler
        var acknowledgement = Acknowledgement()
        var pacer = ACKPacer()
        var contact: UpstreamContact
        /// Batches that are proposed and not committed yet.
        var inFlight = 0
    }
}
