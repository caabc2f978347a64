extension UInt64 {
    /// `2,000,000`.
    var grouped: String { self < 1000 ? "\(self)" : "\((self / 1000).grouped),\(String(self % 1000 + 1000).dropFirst())" }

    /// `1 row`, `2,000 rows`.
    func counting(_ noun: String) -> String { "\(grouped) \(noun)\(self == 1 ? "" : "s")" }
}
