/// Sizes and durations as people write them.
public enum QuantityText {
    /// Bytes of `64MiB`, `1GB`, `512`; nil for other text.
    public static func bytes(_ text: String) -> UInt64? {
        let units: [(String, UInt64)] = [
            ("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30), ("TiB", 1 << 40), ("KB", 1000), ("MB", 1_000_000), ("GB", 1_000_000_000),
            ("TB", 1_000_000_000_000), ("B", 1), ("", 1),
        ]
        for (suffix, factor) in units where text.lowercased().hasSuffix(suffix.lowercased()) {
            let digits = text.dropLast(suffix.count)
            if let number = UInt64(digits), !number.multipliedReportingOverflow(by: factor).overflow { return number * factor }
        }
        return nil
    }

    /// Nanoseconds of `100ms`, `5s`, `90min`, `1h30m`, `2 hours`, `7d`, `2y`; nil for other text. A year has 365 days.
    public static func nanoseconds(_ text: String) -> Int64? {
        guard let parts = durationParts(text) else { return nil }
        var total: Int64 = 0
        for part in parts {
            guard let amount = Int64(part.amount) else { return nil }
            let (product, isTooLong) = amount.multipliedReportingOverflow(by: part.unit)
            let (sum, isTooMuch) = total.addingReportingOverflow(product)
            if isTooLong || isTooMuch { return nil }
            total = sum
        }
        return total
    }

    /// Whole seconds of `90s`, `12h`, `1d12h`; nil for other text.
    public static func seconds(_ text: String) -> UInt64? { nanoseconds(text).map { UInt64($0 / 1_000_000_000) } }

    /// `90s` as `1m30s`, which ``seconds(_:)`` reads.
    package static func text(seconds: UInt64) -> String {
        let parts = [(seconds / 86400, "d"), (seconds / 3600 % 24, "h"), (seconds / 60 % 60, "m"), (seconds % 60, "s")]
        return seconds == 0 ? "0s" : parts.filter { $0.0 > 0 }.map { "\($0)\($1)" }.joined()
    }

    /// Seconds of the same spans. Here, numbers may have decimals: `1.5h`. Nil for other text.
    public static func fractionalSeconds(_ text: String) -> Double? {
        durationParts(text)?.reduce(0) { $0 + (Double($1.amount) ?? .nan) * (Double($1.unit) / 1e9) }
    }

    /// The numbers, each with the nanoseconds of its unit; nil for other text. Units must go from long to short, which finds mistakes.
    private static func durationParts(_ text: String) -> [(amount: Substring, unit: Int64)]? {
        var parts: [(amount: Substring, unit: Int64)] = []
        var rest = text[...]
        while let match = rest.prefixMatch(of: /\s*([0-9]+(?:\.[0-9]+)?)\s*([A-Za-z]+)\s*/) {
            guard let unit = nanoseconds(ofUnit: match.2), unit < parts.last?.unit ?? .max else { return nil }
            parts.append((match.1, unit))
            rest = rest[match.range.upperBound...]
        }
        return rest.isEmpty && !parts.isEmpty ? parts : nil
    }

    private static func nanoseconds(ofUnit name: Substring) -> Int64? {
        // A capital M could mean months.
        if name == "M" { return nil }
        return switch name.lowercased() {
        case "us": 1000
        case "ms": 1_000_000
        case "s", "sec", "secs", "second", "seconds": 1_000_000_000
        case "m", "min", "mins", "minute", "minutes": 60_000_000_000
        case "h", "hr", "hrs", "hour", "hours": 3_600_000_000_000
        case "d", "day", "days": 86_400_000_000_000
        case "w", "week", "weeks": 604_800_000_000_000
        case "y", "year", "years": 365 * 86_400_000_000_000
        default: nil
        }
    }
}
