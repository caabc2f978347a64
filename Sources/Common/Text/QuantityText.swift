/// Sizes and durations as people write them.
public enum QuantityText {
    /// Bytes of `64MiB`, `1GB`, `1.5 TiB`, `100Gi`, `100G`, `512`, rounded down; nil for other text.
    ///
    /// `KB` to `TB` are powers of 1000. The other units are powers of 1024, as `G` is in my.cnf.
    public static func bytes(_ text: String) -> UInt64? {
        guard let match = text.wholeMatch(of: /\+?([0-9]+(?:\.[0-9]+)?)(?: ?([A-Za-z]+))?/), let unit = bytes(ofUnit: match.2 ?? "B")
        else { return nil }
        return unit == 1 ? UInt64(match.1) : product(of: match.1, and: unit)
    }

    private static func bytes(ofUnit name: Substring) -> UInt64? {
        // A small m could mean minutes.
        if name == "m" { return nil }
        return switch name.lowercased() {
        case "b": 1
        case "k", "ki", "kib": 1 << 10
        case "m", "mi", "mib": 1 << 20
        case "g", "gi", "gib": 1 << 30
        case "t", "ti", "tib": 1 << 40
        case "kb": 1000
        case "mb": 1_000_000
        case "gb": 1_000_000_000
        case "tb": 1_000_000_000_000
        default: nil
        }
    }

    /// A decimal number times a unit below 2^60, rounded down; nil if that is too large. With a `Double`, `4.1m` would be 245 seconds.
    private static func product(of number: Substring, and unit: UInt64) -> UInt64? {
        let digits = number.prefix { $0 != "." }
        guard let whole = UInt64(digits)?.multipliedReportingOverflow(by: unit), !whole.overflow else { return nil }
        var fraction: UInt64 = 0
        for digit in number.utf8.dropFirst(digits.count + 1).reversed() { fraction = (fraction + UInt64(digit & 0x0f) * unit) / 10 }
        let sum = whole.partialValue.addingReportingOverflow(fraction)
        return sum.overflow ? nil : sum.partialValue
    }

    /// Nanoseconds of `100ms`, `5s`, `90min`, `1h30m`, `1.5h`, `2 hours`, `7d`, `2y`; nil for other text. A year has 365 days.
    public static func nanoseconds(_ text: String) -> Int64? {
        guard let parts = durationParts(text) else { return nil }
        var total: Int64 = 0
        for part in parts {
            guard let amount = product(of: part.amount, and: UInt64(part.unit)).flatMap({ Int64(exactly: $0) }) else { return nil }
            let (sum, isTooLong) = total.addingReportingOverflow(amount)
            if isTooLong { return nil }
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

    /// Seconds of the same spans, with their fraction; nil for other text.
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
