import Common
import Glibc

/// A column with the time of a row's last change. A repair moves it forward, so that jobs which copy changed rows see the repair.
struct Stamp: Equatable {
    /// The names of Rails, Django, Laravel, Sequelize and others, without underscores.
    private static let usualNames: Set<String> = [
        "updatedat", "updatedon", "updated", "modifiedat", "modifiedon", "modified", "lastmodified", "lastupdated", "datemodified",
        "dateupdated", "updatetime", "gmtmodified",
    ]
    /// Time zones differ by multiples of this.
    private static let zoneSeconds: Int64 = 900
    private static let maxZoneSeconds: Int64 = 14 * 3600
    /// How much the application's clock may differ from the server's.
    private static let maxSkewSeconds: Int64 = 120

    /// An index of ``ProofTable/columns``.
    let position: Int
    /// The seconds that the writer of the row adds to UTC.
    let offset: Int64

    static func isUsualName(_ name: String) -> Bool { usualNames.contains(name.lowercased().filter { $0 != "_" }) }

    static func fits(_ column: TableMapEvent.Column) -> Bool { column.type == .timestamp2 || column.type == .dateTime2 }

    /// Finds the writer's zone from the value that it has written. The binlog does not name the zone.
    ///
    /// - Parameters:
    ///   - value: In the normal form of ``ReadBack``.
    ///   - time: That of the change, in seconds since 1970.
    /// - Returns: nil if the value is not that time in any zone.
    static func offset(of value: [UInt8], at time: UInt32) -> Int64? {
        let numbers = value.prefix { $0 != UInt8(ascii: ".") }.split { !(UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
            .compactMap { Int64(String(decoding: $0, as: UTF8.self)) }
        guard var seconds = numbers.first else { return nil }
        if numbers.count > 1 {
            let parts = (numbers + [0, 0, 0, 0]).map { Int32(clamping: $0) }
            var date = tm()
            (date.tm_year, date.tm_mon, date.tm_mday) = (parts[0] - 1900, parts[1] - 1, parts[2])
            (date.tm_hour, date.tm_min, date.tm_sec) = (parts[3], parts[4], parts[5])
            seconds = Int64(timegm(&date))
        }
        let difference = seconds - Int64(time)
        let offset = Int64((Double(difference) / Double(zoneSeconds)).rounded()) * zoneSeconds
        return abs(offset) <= maxZoneSeconds && abs(difference - offset) <= maxSkewSeconds ? offset : nil
    }

    /// The SQL for the new value.
    func expression(for column: TableMapEvent.Column) -> String {
        "\(column.type == .timestamp2 ? "CURRENT_TIMESTAMP" : "UTC_TIMESTAMP")(\(column.metadata))+INTERVAL \(offset) SECOND"
    }

    /// The new value as a row event has it.
    ///
    /// - Parameter now: Microseconds since 1970.
    func encoded(for column: TableMapEvent.Column, now: UInt64) -> [UInt8] {
        func bytes(_ number: UInt64, count: Int) -> [UInt8] { (0..<count).reversed().map { UInt8(truncatingIfNeeded: number >> (8 * $0)) } }
        func unit(ofDigits digits: Int) -> UInt64 { (min(digits, 6)..<6).reduce(1) { unit, _ in unit * 10 } }
        let seconds = UInt64(clamping: Int64(now / 1_000_000) + offset)
        // Each byte has two digits.
        let (step, count) = (unit(ofDigits: column.metadata), (column.metadata + 1) / 2)
        let fraction = bytes(now % 1_000_000 / step * step / unit(ofDigits: 2 * count), count: count)
        guard column.type == .dateTime2 else { return bytes(seconds, count: 4) + fraction }
        let (year, month, day) = civilDate(daysSince1970: seconds / 86_400)
        let date: UInt64 = (year * 13 + month) << 5 | day
        let (hour, minute, second) = (seconds / 3600 % 24, seconds / 60 % 60, seconds % 60)
        let clock: UInt64 = hour << 12 | minute << 6 | second
        return bytes(1 << 39 | date << 17 | clock, count: 5) + fraction
    }
}
