import FoundationEssentials
import Glibc

/// The processor time, the memory and the files that this process uses.
package struct ProcessUsage: Hashable, Sendable {
    /// User and system time.
    package var processorSeconds: Double
    /// 0 if it cannot be read.
    package var residentBytes: UInt64

    package static var now: ProcessUsage {
        // The second number is the resident set, in pages.
        let pages = (try? String(contentsOfFile: "/proc/self/statm", encoding: .utf8))?.split(separator: " ").dropFirst().first
        return ProcessUsage(
            processorSeconds: Double(clock()) / 1e6,
            residentBytes: (pages.flatMap { UInt64($0) } ?? 0) * UInt64(getpagesize()))
    }

    /// The number of open files and sockets; nil if it cannot be read.
    package static var openFiles: Int? {
        guard let directory = opendir("/proc/self/fd") else { return nil }
        defer { closedir(directory) }
        var count = 0
        while let entry = readdir(directory) { if entry.pointee.d_name.0 != UInt8(ascii: ".") { count += 1 } }
        // The list contains the descriptor with which it is read.
        return count - 1
    }
}
