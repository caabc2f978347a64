import ClusterAPI
import Job

extension ServerRows {
    /// A cell of a table: `equal 2d ago`, `41%`, `differs`, `3 tables unproven`.
    var text: String {
        let progress = percent.map { "\($0)%" }
        let result: String =
            switch state {
            case .reference: Wording.absent
            case .comparing: progress ?? "\(state)"
            case .differs: hadFilter ? "differs, filtered" : "differs"
            case .notCompared: "not compared"
            case .unproven: "\(Wording.count(unprovenTables, "table", "tables")) unproven"
            case .accepted: "\(Wording.count(acceptedTables, "table", "tables")) accepted"
            case .equal: "equal \(age ?? "")"
            default: "\(state)"
            }
        guard let progress, state != .reference, state != .comparing else { return result }
        return "\(result) (\(progress))"
    }

    /// `2d ago`; nil if the server was never compared.
    var age: String? {
        ageSeconds.map { seconds in
            let unit: UInt64 = [86_400, 3600, 60].first { seconds >= $0 } ?? 1
            return "\(Wording.age(seconds / unit * unit)) ago"
        }
    }
}
