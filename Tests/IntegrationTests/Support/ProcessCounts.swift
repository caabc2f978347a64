import Foundation

/// What the kernel counts for a process. Each count is 0 if it has ended.
struct ProcessCounts {
    let pid: Int32

    var readBytes: Int { Self.number(after: "rchar:", in: "/proc/\(pid)/io") }
    /// The most that ``residentBytes`` has been.
    var peakBytes: Int { Self.number(after: "VmHWM:", in: "/proc/\(pid)/status") << 10 }
    var residentBytes: Int { Self.number(after: "VmRSS:", in: "/proc/\(pid)/status") << 10 }
    var threads: Int { Self.number(after: "Threads:", in: "/proc/\(pid)/status") }
    var openFiles: Int { (try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(pid)/fd"))?.count ?? 0 }
    var children: [ProcessCounts] { Self.words(in: "/proc/\(pid)/task/\(pid)/children").compactMap { Int32($0) }.map { .init(pid: $0) } }

    static func number(after label: Substring, in path: String) -> Int {
        words(in: path).drop { $0 != label }.dropFirst().first.flatMap { Int($0) } ?? 0
    }

    private static func words(in path: String) -> [Substring] {
        String(decoding: (try? FileHandle(forReadingAtPath: path)?.readToEnd()) ?? Data(), as: UTF8.self)
            .split(whereSeparator: \.isWhitespace)
    }
}
