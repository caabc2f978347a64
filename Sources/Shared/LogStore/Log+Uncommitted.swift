import LogFormat

extension Log {
    /// Removes the entries that are not known to be committed, and keeps copies of their files in `abandoned/N/segments`.
    ///
    /// The term rises first. If the node stays in its cluster after a crash, the leader that counts on these entries has to step down.
    ///
    /// Call this before ``start(completion:failure:)``, and open the log again afterwards.
    package func abandonUncommitted() throws(LogError) {
        let (commit, segments) = (recovered.commitIndex, catalog.segments())
        guard commit < recovered.lastIndex else { return }
        let kept = try DataDirectory(path: directory).makeAbandonedDirectory(fileSystem)
        try fileSystem.createDirectory(kept.segments)
        for segment in segments.dropFirst(segments.lastIndex { $0.firstIndex <= commit + 1 } ?? 0) {
            try fileSystem.copy(segment.path, to: kept.segment(segment.firstIndex))
        }
        for changed in [kept.segments, kept.path] { try fileSystem.syncDirectory(changed) }
        noteCommit(commit)
        submit(LogWrite(hardState: StoredHardState(term: recovered.hardState.term + 1)))
        _ = try step()
        submit(LogWrite(truncateAfter: commit))
        _ = try step()
    }
}
