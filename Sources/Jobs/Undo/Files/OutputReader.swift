import Common
import Glibc
import LogStore
import Terminal

/// The program that reads stdout through a pipe.
enum OutputReader {
    private static let maxCommandBytes = 4096

    /// Whether it is a MySQL client, or starts one, as in `ssh db1 mysql`. A client runs the output. Other programs, such as `tee` and `grep`,
    /// may print it, and a progress line would damage their lines.
    static var isMySQLClient: Bool {
        guard isatty(STDOUT_FILENO) == 0, let output = FileState("/proc/self/fd/1") else { return false }
        return ((try? RealFileSystem().list("/proc")) ?? []).contains { process in
            guard Int32(process) != nil, let command = try? ShortFile.read("/proc/\(process)/cmdline", upTo: maxCommandBytes) else {
                return false
            }
            let words = String(decoding: command, as: UTF8.self).split { $0 == "\0" || $0 == " " }
            return words.contains { ["mysql", "mariadb"].contains($0.split(separator: "/").last ?? "") }
                && FileState("/proc/\(process)/fd/0") == output
        }
    }
}
