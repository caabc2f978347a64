import Foundation
import Glibc

/// A network namespace: processes and sockets inside have their own interfaces, addresses and firewall. It has no name, so the kernel removes it when
/// the last reference and the last process inside are gone, even if the tests crash.
///
///     let space = try NetworkNamespace()
///     try await space.run("ip link set lo up")
///     let descriptor = try space.inside { socket(AF_INET, tcpSocket, 0) }
final class NetworkNamespace: Sendable {
    private let descriptor: Int32

    /// The path that `nsenter` and `ip` accept as its name.
    var path: String { "/proc/\(getpid())/fd/\(descriptor)" }

    /// - Throws: `SpawnError` if this process may not create one.
    init() throws {
        descriptor = try Self.changing {
            guard unshareNetwork(newNetwork) == 0 else { throw SpawnError(executable: "a network namespace", code: errno) }
            return Self.openCurrent()
        }
    }

    deinit { close(descriptor) }

    /// The program and arguments that start a program inside the namespace. Without a namespace, they are unchanged.
    static func command(_ executable: String, _ arguments: [String], in space: NetworkNamespace?) -> (String, [String]) {
        guard let space else { return (executable, arguments) }
        return ("/usr/bin/nsenter", ["--net=\(space.path)", executable] + arguments)
    }

    /// Runs a shell script inside, up to the first command that fails.
    func run(_ script: String) async throws {
        let (executable, arguments) = Self.command("/bin/sh", ["-ec", script], in: self)
        try await Command.succeed(executable, arguments, environment: ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin"])
    }

    /// Runs `body` while this thread is inside the namespace. A socket that `body` creates stays inside.
    func inside<Result>(_ body: () throws -> Result) throws -> Result {
        try Self.changing {
            guard setNamespace(descriptor, newNetwork) == 0 else { throw SpawnError(executable: "a network namespace", code: errno) }
            return try body()
        }
    }

    private static func changing<Result>(_ body: () throws -> Result) throws -> Result {
        let outside = openCurrent()
        defer {
            precondition(setNamespace(outside, newNetwork) == 0, "the thread is lost in a namespace")
            close(outside)
        }
        return try body()
    }

    private static func openCurrent() -> Int32 {
        let descriptor = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC)
        precondition(descriptor >= 0, "a thread has no network namespace")
        return descriptor
    }
}

/// CLONE_NEWNET of sched.h. Swift's Glibc has neither this constant nor the two functions.
private let newNetwork: Int32 = 0x4000_0000
private let unshareNetwork = unsafeBitCast(symbol("unshare"), to: (@convention(c) (Int32) -> Int32).self)
private let setNamespace = unsafeBitCast(symbol("setns"), to: (@convention(c) (Int32, Int32) -> Int32).self)
