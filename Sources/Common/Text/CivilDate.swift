/// The Gregorian date of a day; 0 is 1970-01-01. Month and day count from 1.
///
/// It is calculated with years that begin in March, so that the leap day is the last day of its year.
@inlinable
package func civilDate(daysSince1970 days: UInt64) -> (year: UInt64, month: UInt64, day: UInt64) {
    let daysPerEra: UInt64 = 146_097  // 400 years
    let shifted = days + 719_468  // since 0000-03-01
    let era = shifted / daysPerEra
    let dayOfEra = shifted % daysPerEra
    let yearOfEra = (dayOfEra - dayOfEra / 1460 + dayOfEra / 36524 - dayOfEra / 146_096) / 365
    let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
    let marchMonth = (5 * dayOfYear + 2) / 153
    let day = dayOfYear - (153 * marchMonth + 2) / 5 + 1
    let month = marchMonth < 10 ? marchMonth + 3 : marchMonth - 9
    return (yearOfEra + era * 400 + (month <= 2 ? 1 : 0), month, day)
}

/// A Gregorian date with a time of day, in UTC. Month and day count from 1, and the year is 0 to 99,999.
package struct CivilTime {
    package let year: Int
    package let month: Int
    package let day: Int
    package let hour: Int
    package let minute: Int
    package let second: Int

    /// Does not check the fields: see ``exists``.
    package init(date: (Int, Int, Int), clock: (Int, Int, Int)) {
        (year, month, day) = date
        (hour, minute, second) = clock
    }

    package init(secondsSince1970 seconds: UInt64) {
        let (date, rest) = (civilDate(daysSince1970: seconds / 86400), Int(seconds % 86400))
        self.init(date: (Int(date.year), Int(date.month), Int(date.day)), clock: (rest / 3600, rest / 60 % 60, rest % 60))
    }

    /// The number of days in a month; 31 for a month that does not exist.
    package static func dayCount(year: Int, month: Int) -> Int {
        switch month {
        case 4, 6, 9, 11: 30
        case 2: year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28
        default: 31
        }
    }

    /// Whether the calendar has the day, and a clock without leap seconds has the time.
    package var exists: Bool {
        (1...12).contains(month) && (1...Self.dayCount(year: year, month: month)).contains(day) && hour < 24 && minute < 60 && second < 60
    }

    /// Negative before 1970. A field that is too large counts on: 31 April is 1 May. The month must be 1 to 12.
    package var secondsSince1970: Int {
        // Years begin in March, as in ``civilDate(daysSince1970:)``. They count from the year -400, so that none is negative.
        let years = (month <= 2 ? year - 1 : year) + 400
        let daysBeforeYear: Int = years * 365 + years / 4 - years / 100 + years / 400 - 146_097
        let daysBeforeMonth: Int = (153 * ((month + 9) % 12) + 2) / 5
        let days: Int = daysBeforeYear + daysBeforeMonth + day - 1 - 719_468
        return ((days * 24 + hour) * 60 + minute) * 60 + second
    }
}
