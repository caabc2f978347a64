import Foundation
import TestSupport

/// The distance between two parts of a ``NamespaceNetwork``. `Benchmarks/long-link.c` carries their frames, each after half a round trip.
final class LongLink: Sendable {
    static let usualRoundTrip = Duration.milliseconds(80)
    static var isPermitted: Bool { FileManager.default.isWritableFile(atPath: "/dev/net/tun") }

    private let folder: TemporaryFolder
    private let process: ChildProcess

    /// Joins the interfaces `bridge0` of two namespaces. It uses the C compiler that comes with Swift.
    init(between near: NetworkNamespace, and far: NetworkNamespace) async throws {
        folder = try TemporaryFolder("link")
        let program = folder.path("long-link")
        try await Command.succeed("/usr/bin/env", ["clang", "-O2", "-o", program, "\(Repository.root)/Benchmarks/long-link.c"])
        let setting = try folder.write("\(Self.usualRoundTrip.milliseconds)", to: "setting")
        process = try ChildProcess(program, [setting, near.path, far.path])
        for space in [near, far] {
            try await eventually("the link's interface") {
                try await space.run("ip link set far0 master bridge0 txqueuelen 10000 up")
                return true
            }
        }
    }

    /// Loses all packets from now on, including those in flight. No sender gets an error.
    func cut() throws { try set("cut") }

    /// Ends a cut, or changes the distance.
    func connect(roundTrip: Duration = usualRoundTrip) throws { try set("\(roundTrip.milliseconds)") }

    private func set(_ text: String) throws {
        try text.write(toFile: folder.path("setting"), atomically: true, encoding: .utf8)
        process.signal(SIGHUP)
    }
}
