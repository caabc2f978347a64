import ClusterAPI

/// Decides which answers of the nodes `primary --follow` prints. A node that is behind must never bring an old line back.
struct PrimaryNews {
    private struct Line: Hashable {
        var server: String?
        var address: String?
        var epoch: UInt64
    }

    private let endpoints: [String]
    private var printed = Line(epoch: 0)
    /// The cluster of that line; nil if its node is of release 0.8.0.
    private var cluster: String?
    /// The last answer of each node.
    private var answers: [String: Line] = [:]

    init(endpoints: [String]) { self.endpoints = endpoints }

    /// That of the last line; 0 before the first one.
    var epoch: UInt64 { printed.epoch }

    /// - Returns: whether the answer is the next line.
    mutating func take(_ primary: PrimaryAnswer, from endpoint: String, hasLeader: Bool) -> Bool {
        let line = Line(server: primary.server, address: primary.address, epoch: primary.epoch)
        let before = answers.updateValue(line, forKey: endpoint)
        guard line.server != nil, line != printed else { return false }
        let hasMoved = line.epoch == printed.epoch && before == printed
        // A new cluster on the same addresses has a lower epoch. So has the cluster from before a recovery, which must not return.
        let isOther = cluster != nil && primary.cluster != nil && primary.cluster != cluster
        let mayGoBack = isOther || printed.epoch <= PrimaryAnswer.maxEpochWithoutRecovery
        let isUnanimous = mayGoBack && hasLeader && endpoints.allSatisfy { answers[$0] == line }
        guard line.epoch > printed.epoch || hasMoved || isUnanimous else { return false }
        (printed, cluster) = (line, primary.cluster)
        return true
    }
}
