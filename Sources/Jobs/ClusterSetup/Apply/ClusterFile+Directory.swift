import Common
import FoundationEssentials

/// Finds the cluster configuration file in a directory, for `-c ./shop`.
extension ClusterFile {
    /// Reads the only cluster configuration file in a directory.
    package init(in folder: String, parseArchive: ArchiveParser?) throws(ToolError) {
        let paths = Self.paths(in: folder)
        guard paths.count == 1 else {
            throw ToolError(
                .usage, "\(folder) has \(paths.isEmpty ? "no" : "more than one") cluster configuration file",
                hint: "specify the directory that kingbus-ctl init created")
        }
        try self.init(reading: paths[0], parseArchive: parseArchive)
    }

    /// The cluster configuration files in a directory, in order. Empty if the directory does not exist.
    static func paths(in folder: String) -> [String] {
        let names = ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).filter {
            $0.hasSuffix(".yaml") || $0.hasSuffix(".yml")
        }
        // A file that is not valid UTF-8 counts, too, so that the operator gets the error with its line.
        return names.sorted().map { "\(folder)/\($0)" }.filter {
            String(decoding: (try? ShortFile.readText($0, maxBytes: 1 << 20)) ?? [], as: UTF8.self).contains(/(?m)^\s*cluster:/)
        }
    }
}
