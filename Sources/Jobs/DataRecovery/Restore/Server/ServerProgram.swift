import Common
import FoundationEssentials
import Glibc

/// The mysqld of this machine, and the settings that all its runs get.
struct ServerProgram {
    let path: String
    /// The path by which mysqld knows itself. It differs from ``path`` if that is a wrapper script.
    let executable: String
    let release: ServerVersion
    let environment: [String: String]
    /// Whether it runs in the time zone of the primary's machine.
    let hasPrimaryZone: Bool
    /// The settings of the primary that change the meaning of statements, and then the user's options.
    let options: [String]

    /// Finds the program, and asks it for its release.
    ///
    /// - Parameters:
    ///   - name: a path, or a name in `PATH`.
    ///   - zone: the zone of the primary's machine, for `TZ`; nil if it is not known.
    init(_ name: String, zone: String?, options: [String], in folder: ScratchFolder) throws(ToolError) {
        guard let path = BoundProcess.path(of: name, alsoIn: ["/usr/sbin", "/usr/libexec", "/usr/local/mysql/bin"]) else {
            throw ToolError(
                .failure,
                "nothing was changed: \(name) was not found on this host; it is needed to load the backup into a temporary MySQL server",
                hint: "install the primary's MySQL version on this host (it need not be running), or specify its mysqld with --mysqld")
        }
        var environment = ProcessInfo.processInfo.environment.filter { ["PATH", "LD_LIBRARY_PATH", "TZ", "TZDIR"].contains($0.key) }
        if let zone { environment["TZ"] = zone }
        let asking = try BoundProcess(path, ["--no-defaults", "--version"], environment: environment, output: "\(folder.path)/version")
        asking.wait {}
        let answer = asking.lastLines.joined(separator: " ")
        guard let version = answer.firstMatch(of: /Ver ([0-9]+\.[0-9]+\.[0-9]+)/), !answer.contains("MariaDB") else {
            throw ToolError(
                .failure, "nothing was changed: \(path) is not a MySQL server binary; its --version output is: \(answer.prefix(200))",
                hint: "specify MySQL's mysqld with --mysqld")
        }
        self.path = path
        executable = asking.lastLines.compactMap { $0.firstMatch(of: /^(\/.*?) +Ver [0-9]/) }.first.map { String($0.1) } ?? path
        self.environment = environment
        self.options = options
        release = ServerVersion(parsing: version.1)
        hasPrimaryZone = zone != nil
    }

    /// Refuses a release that would give the statements of another server another meaning, or may not understand them.
    ///
    /// - Parameter owner: such as "the primary".
    func check(fits other: ServerVersion, of owner: String) throws(ToolError) {
        guard (release.major < 8) != (other.major < 8) else { return }
        throw ToolError(
            .failure,
            "nothing was changed: \(path) is MySQL \(release.major).\(release.minor), but \(owner) uses \(other.major).\(other.minor)",
            hint: "specify a MySQL \(other.major).\(other.minor) mysqld with --mysqld")
    }

    /// The bytes of memory that are free for this process.
    static var availableMemory: UInt64 {
        func text(_ path: String) -> String { String(decoding: (try? ShortFile.read(path, upTo: 1 << 14)) ?? [], as: UTF8.self) }
        let available = text("/proc/meminfo").firstMatch(of: /MemAvailable: *([0-9]{1,15}) kB/).flatMap { UInt64($0.1) }.map { $0 << 10 }
        let limit = UInt64(text("/sys/fs/cgroup/memory.max").prefix(while: \.isNumber))
        return [available, limit].compactMap(\.self).min() ?? 0
    }
}
