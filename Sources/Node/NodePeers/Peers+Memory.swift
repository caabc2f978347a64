import Logging
import NIOCore
import NIOPosix
import Raft

/// What members report about their data directories. With this, older copies of them are recognised.
extension Peers {
    private static let savingInterval = TimeAmount.seconds(60)

    /// Notes that a member was let in with this run of its process.
    func remember(_ member: MemberID, _ run: PeerRun) {
        memories[member, default: PeerMemory()].begin(run)
    }

    /// Notes the state of a member's data directory, which it reports every second.
    package func remember(_ member: MemberID, ballot: UInt64, keptIndex: UInt64) {
        onLoop {
            // Ignore reports of a member that was not let in.
            self.memories[member]?.merge(ballot: ballot, keptIndex: keptIndex)
        }
    }

    /// The highest entry that one of these members has reported to have, even before this process began; 0 if there is none.
    package func rememberedIndex(of members: [MemberID]) async -> UInt64 {
        (try? await loop.submit { members.compactMap { self.memories[$0]?.keptIndex }.max() }.get()) ?? 0
    }

    /// Saves the reports from time to time.
    func keepSavingMemories() {
        guard memoryFile != nil else { return }
        saving = loop.scheduleRepeatedTask(initialDelay: Self.savingInterval, delay: Self.savingInterval) { _ in _ = self.saveMemories() }
    }

    /// Saves new reports. Another thread writes them, because a slow disk must not delay messages.
    func saveMemories() -> EventLoopFuture<Void> {
        guard let memoryFile, memories != savedMemories else { return loop.makeSucceededVoidFuture() }
        let memories = memories
        savedMemories = memories
        return NIOThreadPool.singleton.runIfActive(eventLoop: loop) { try memoryFile.write(memories) }.recover { error in
            self.logger.warning("failed to save the state that the members reported for their data directories: \(error)")
        }
    }
}
