/// The judgement about one key after a ``Round``. Only this finds a difference.
///
/// Equal reads of the primary would not do alone, because a value can change and change back. Neither would the log, which lacks cascades.
enum Verdict: Hashable {
    case equal
    case differs(Kind)
    /// The row has changed meanwhile, so another round must ask.
    case undecided

    /// How the replica's row differs from the primary's.
    enum Kind: String, Hashable, Codable, CaseIterable { case missing, extra, changed }

    /// Judges the three reads of a round; nil stands for no row.
    ///
    /// Two equal reads of the primary do not prove that the row stood still, because a value can change and change back. So the log must
    /// show that, too. Nor is the log enough: it lacks cascaded deletes, and has an XA transaction's rows long before their commit.
    ///
    /// - Parameters:
    ///   - first: the primary's row before the replica was read.
    ///   - second: the primary's row afterwards.
    ///   - isStrict: whether the replica stops at a row event that it cannot apply.
    init(first: RowVersion?, replica: RowVersion?, second: RowVersion?, trace: LogEvidence.Trace, isStrict: Bool) {
        if RowVersion.match(replica, first) || RowVersion.match(replica, second) || trace == .rewritten && isStrict {
            self = .equal
        } else if trace == .untouched, RowVersion.match(first, second) {
            self = .differs(replica == nil ? .missing : first == nil ? .extra : .changed)
        } else {
            self = .undecided
        }
    }
}
