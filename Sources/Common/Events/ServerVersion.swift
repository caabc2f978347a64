/// A server's version as three numbers, read from the version text that the server reports.
///
///     ServerVersion(parsing: "8.0.36-28-log") >= ServerVersion(8, 0, 14)
public struct ServerVersion: Hashable, Sendable {
    public var major: Int
    public var minor: Int
    public var patch: Int
    public var isMariaDB: Bool

    public init(_ major: Int, _ minor: Int, _ patch: Int, isMariaDB: Bool = false) {
        self.major = major
        self.minor = minor
        self.patch = patch
        self.isMariaDB = isMariaDB
    }

    /// Reads up to three numbers with points between them. Text after the numbers is ignored. Missing numbers are 0.
    ///
    /// As in MySQL, the version is 0.0.0 if a number is over 255, or if no point follows the first number.
    public init(parsing text: some StringProtocol) {
        var numbers = [0, 0, 0]
        let bytes = Array(String(text).utf8)
        var rest = bytes[...]
        for index in numbers.indices {
            while let digit = rest.first, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit), numbers[index] <= 255 {
                numbers[index] = numbers[index] * 10 + Int(digit - UInt8(ascii: "0"))
                rest.removeFirst()
            }
            let hasPoint = rest.first == UInt8(ascii: ".")
            guard numbers[index] <= 255, hasPoint || index > 0 else {
                numbers = [0, 0, 0]
                break
            }
            if hasPoint { rest.removeFirst() }
        }
        self.init(numbers[0], numbers[1], numbers[2], isMariaDB: bytes.namesMariaDB)
    }

    /// Whether the server's FORMAT_DESCRIPTION events name a checksum algorithm: MySQL from 5.6.1, MariaDB from 5.3.0.
    public var writesChecksumAlgorithm: Bool { self >= (isMariaDB ? ServerVersion(5, 3, 0) : ServerVersion(5, 6, 1)) }
}

extension ServerVersion: Comparable {
    /// By the three numbers alone.
    public static func < (left: ServerVersion, right: ServerVersion) -> Bool {
        (left.major, left.minor, left.patch) < (right.major, right.minor, right.patch)
    }
}

extension [UInt8] {
    fileprivate var namesMariaDB: Bool { indices.contains { self[$0] == UInt8(ascii: "M") && self[$0...].starts(with: "MariaDB".utf8) } }
}
