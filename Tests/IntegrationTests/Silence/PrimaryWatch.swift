import Foundation
import Synchronization
import TestSupport
import Testing

/// Records each primary as soon as one of the nodes reports it. It stops when the last reference is released.
final class PrimaryWatch: Sendable {
    struct Opening {
        let server: String
        let epoch: UInt64
        let time: ContinuousClock.Instant
    }

    private let openings = Mutex<[Opening]>([])

    /// Returns when it knows the present primary.
    init(_ site: Site) async throws {
        for node in site.cluster.nodes {
            Task { [weak self, weak node] in
                while let epoch = self?.epoch, let node {
                    let answer = try? await node.get("/v1/primary?after=\(epoch)", withinSeconds: 5)
                    guard let primary = answer.flatMap({ try? JSONDecoder().decode(ServersReport.Primary.self, from: $0.body) }) else {
                        try? await Task.sleep(for: .milliseconds(100))
                        continue
                    }
                    self?.record(primary)
                }
            }
        }
        let present = try await site.report().primary.epoch
        try await eventually("the watch to know the primary") { epoch >= present }
    }

    private func record(_ primary: ServersReport.Primary) {
        openings.withLock { openings in
            guard let server = primary.server, !openings.contains(where: { $0.epoch == primary.epoch }) else { return }
            openings.append(Opening(server: server, epoch: primary.epoch, time: .now))
            openings.sort { $0.epoch < $1.epoch }
        }
    }

    /// The epoch of the last primary.
    var epoch: UInt64 { openings.withLock { $0.last?.epoch ?? 0 } }

    /// The primary of an epoch, and all later ones.
    func primaries(since epoch: UInt64) -> [Opening] { openings.withLock { $0.filter { $0.epoch >= epoch } } }

    /// Waits for the first primary after an epoch.
    func opening(after epoch: UInt64) async throws -> Opening {
        try await eventually("a primary after the epoch \(epoch)") { self.epoch > epoch }
        return try #require(primaries(since: epoch + 1).first)
    }
}

/// A running `kingbus-ctl primary --follow`. It stops when the last reference is released.
final class FollowCommand: Sendable {
    private let folder: TemporaryFolder
    private let process: ChildProcess

    /// Returns when it has printed its first line.
    init(_ site: Site) async throws {
        folder = try TemporaryFolder("follow")
        let (executable, arguments) = try site.cluster.controlCommand(["primary", "--follow"])
        process = try ChildProcess(executable, arguments, standardOutput: folder.path("output"), standardError: folder.path("errors"))
        _ = try await line(after: 0)
    }

    /// Waits until it prints a primary with a higher epoch than this one, and returns when that was.
    func line(after epoch: UInt64) async throws -> ContinuousClock.Instant {
        try await eventually("primary --follow to print an epoch after \(epoch)", pausingUpTo: .milliseconds(20)) {
            folder.text("output").split(whereSeparator: \.isWhitespace).last.flatMap { UInt64($0) } ?? 0 > epoch
        }
        return .now
    }
}
