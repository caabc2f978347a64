import TestSupport

/// What goes wrong in a run. It ends by itself when writes have come back: the server starts, wakes up, or can be reached again.
struct FieldFault: Sendable, CustomStringConvertible {
    enum Kind: Sendable {
        case kill, freeze, shutDown, cutOff
        case plannedChange, forcedChange
        case killLeader, killNodes, killReplica
        /// The primary is killed while automatic failover is off, and starts again.
        case restart
        /// The primary is killed while automatic failover is off, and a person makes a replica writable.
        case promotionByHand
        /// The same, and the person runs `servers adopt` before the old primary is back.
        case adoption
    }

    /// Why Kingbus does not answer the primary before the fault, so that commits wait and become a surplus.
    enum Silence: Sendable { case link, nodes }

    /// What is done to a killed primary before it starts.
    enum Repair: Sendable { case trim, restoreBackup }

    /// A second fault, while the former primary returns.
    enum Sequel: CaseIterable, Sendable { case killLeader, killFormer, killPrimary }

    var kind: Kind
    var silence: Silence?
    var repair: Repair?
    var sequel: Sequel?

    /// Whether the first primary may lose what it knows only in memory.
    var restartsPrimary: Bool { [.kill, .shutDown, .restart, .promotionByHand, .adoption].contains(kind) || sequel != nil }

    /// Whether a healthy cluster must bring writes back without a person.
    var needsNoPerson: Bool { [.kill, .freeze, .cutOff, .killLeader, .killNodes, .killReplica].contains(kind) && silence != .nodes }

    var description: String {
        let parts = [silence.map { "after silence of the \($0)" }, repair.map { "with \($0)" }, sequel.map { "then \($0)" }]
        return (["\(kind)"] + parts.compactMap(\.self)).joined(separator: " ")
    }
}

extension FieldFault {
    init(using random: inout SeededGenerator) {
        let weights: [(Kind, Int)] = [
            (.kill, 7), (.freeze, 2), (.shutDown, 4), (.cutOff, 6), (.plannedChange, 3), (.forcedChange, 1), (.killLeader, 1),
            (.killNodes, 2),
            (.killReplica, 1), (.restart, 1), (.promotionByHand, 1),
        ]
        let kinds = weights.flatMap { repeatElement($0, count: $1) }
        self.init(kind: kinds[random.below(kinds.count)])
        guard [.kill, .freeze, .shutDown, .cutOff, .forcedChange].contains(kind) else { return }
        if kind != .cutOff { silence = [nil, nil, .link, .link, kind == .forcedChange ? .link : .nodes][random.below(5)] }
        if kind == .kill, random.oneIn(3) { repair = silence == nil ? .restoreBackup : .trim }
        if repair != .restoreBackup, random.oneIn(4) { sequel = Sequel.allCases[random.below(Sequel.allCases.count)] }
    }
}
