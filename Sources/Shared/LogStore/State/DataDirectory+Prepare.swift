extension DataDirectory {
    /// Creates the missing parts of a new directory, and reads its identity.
    ///
    /// The identity is created last. If it is there and another part is not, that part was lost.
    func prepare(_ options: LogOptions, _ fileSystem: any FileSystem) throws(LogError) -> MemberIdentity {
        let isNew = try !fileSystem.exists(identity)
        if isNew {
            try fileSystem.createDirectory(segments)
            guard try !fileSystem.list(segments).contains(where: { Self.segmentIndex(fileName: $0) != nil }) else {
                throw .corruption(file: identity, "the member's identity file is missing, but its log exists")
            }
            if try !fileSystem.exists(hardState) { try HardStateFile.create(hardState, in: path, fileSystem) }
        } else {
            for part in [segments, hardState] where try !fileSystem.exists(part) { throw .corruption(file: part, "not found") }
        }
        try fileSystem.createDirectory(spool)
        for leftover in try fileSystem.list(spool) { try fileSystem.unlink("\(spool)/\(leftover)") }
        // A killed process may have left names in memory only, and other members may know its identity already: it must not be lost.
        try fileSystem.syncDirectory(path)
        if isNew {
            try fileSystem.syncDirectory(parent)
            try MemberIdentity(name: options.name, incarnation: options.newIncarnation).create(identity, in: path, fileSystem)
        }
        return try MemberIdentity(opening: identity, fileSystem)
    }
}
