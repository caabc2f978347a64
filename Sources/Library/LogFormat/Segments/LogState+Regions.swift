extension LogState {
    /// Whether a member is in the standby region.
    package func isStandby(_ name: String) -> Bool { settings.failover.regions.standby(in: membership).contains { $0.name == name } }

    /// Whether a recovery from a member's log must drop the entries after this committed state.
    ///
    /// No quorum has counted on them. The voters may have replaced them, and rolled their transactions back, while the link was down. The
    /// same GTIDs would then have rows in one region, and none in the other.
    package func recoveryDropsTail(of name: String) -> Bool {
        !settings.failover.regions.isEmpty && membership.members.contains { $0.name == name && $0.role == .learner }
    }
}
