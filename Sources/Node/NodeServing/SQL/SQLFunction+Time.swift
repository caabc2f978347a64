import Common
import MySQLWire

extension SQLFunction {
    /// All of them use UTC, which is the server's time zone.
    static let times: [String: SQLFunction] = {
        let now = SQLFunction(0...1) { evaluator, arguments throws(SQLError) in
            let moment = SQLDateTime(secondsSince1970: evaluator.facts.now.seconds)
            return .text("\(moment.date) \(moment.time)" + (try fraction(evaluator.facts.now.microseconds, arguments)))
        }
        let date = SQLFunction(0...0) { evaluator, _ throws(SQLError) in
            .text(SQLDateTime(secondsSince1970: evaluator.facts.now.seconds).date)
        }
        let time = SQLFunction(0...1) { evaluator, arguments throws(SQLError) in
            let moment = SQLDateTime(secondsSince1970: evaluator.facts.now.seconds)
            return .text(moment.time + (try fraction(evaluator.facts.now.microseconds, arguments)))
        }
        return [
            "now": now, "current_timestamp": now, "localtime": now, "localtimestamp": now, "sysdate": now, "utc_timestamp": now,
            "curdate": date, "current_date": date, "utc_date": date,
            "curtime": time, "current_time": time, "utc_time": time,
            "unix_timestamp": SQLFunction(0...1) { evaluator, arguments throws(SQLError) in
                guard arguments.isEmpty else { throw .unsupported("UNIX_TIMESTAMP() of a given time") }
                return SQLValue(evaluator.facts.now.seconds)
            },
        ]
    }()

    /// The digits after the seconds, as many as the argument asks for.
    private static func fraction(_ microseconds: UInt32, _ arguments: [SQLValue]) throws(SQLError) -> String {
        guard let argument = arguments.first else { return "" }
        guard let digits = argument.unsignedInteger, digits <= 6 else {
            throw SQLError(1426, "42000", "Too-big precision specified for 'now'. Maximum is 6.")
        }
        let text = String(microseconds)
        let padded = String(repeating: "0", count: max(0, 6 - text.count)) + text
        return digits == 0 ? "" : "." + padded.prefix(Int(digits))
    }
}

/// A moment in UTC as calendar fields, printed as MySQL prints DATE and TIME.
struct SQLDateTime {
    let date: String
    let time: String

    init(secondsSince1970 seconds: UInt64) {
        let (days, rest) = min(seconds, Self.maxSeconds).quotientAndRemainder(dividingBy: 86_400)
        let (year, month, day) = civilDate(daysSince1970: days)
        date = "\(Self.padded(year, 4))-\(Self.padded(month, 2))-\(Self.padded(day, 2))"
        time = "\(Self.padded(rest / 3600, 2)):\(Self.padded(rest / 60 % 60, 2)):\(Self.padded(rest % 60, 2))"
    }

    /// The end of the year 9999, which is the end of DATETIME's range.
    private static let maxSeconds: UInt64 = 253_402_300_799

    private static func padded(_ number: UInt64, _ width: Int) -> String {
        let text = String(number)
        return String(repeating: "0", count: max(0, width - text.count)) + text
    }
}
