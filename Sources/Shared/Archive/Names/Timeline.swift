import Common
import FoundationEssentials
import LogFormat

/// The contents of `timeline.json`, which is written before a timeline's other objects. Its contents never change.
///
///     {"ancestors":[{"first_index":1,"id":"20261225T213000Z-3fa9c1d2"}],"cluster_id":"…","first_index":4711,"format":1}
///
/// After a recovery, it also has the key `generation`. Earlier releases ignore that key.
package struct Timeline: Hashable, Sendable {
    /// A timeline, and the first segment that is read from it.
    package struct Start: Hashable, Sendable {
        package let id: TimelineID
        package let firstIndex: UInt64

        package init(id: TimelineID, firstIndex: UInt64) {
            self.id = id
            self.firstIndex = firstIndex
        }
    }

    /// The longest file that is read. One with 64 ancestors has 5 KB.
    static let maxFileBytes = 64 << 10
    private static let format = 1

    package let id: TimelineID
    package let clusterID: SourceID
    /// The first segment that is written into this timeline.
    package let firstIndex: UInt64
    /// The timelines with the earlier segments, oldest first. Each ends where the next one begins.
    package let ancestors: [Start]
    /// The generation that the cluster had claimed when it began the timeline.
    package let generation: Generation

    package init(id: TimelineID, clusterID: SourceID, firstIndex: UInt64, ancestors: [Start], generation: Generation = .first) {
        self.generation = generation
        self.id = id
        self.clusterID = clusterID
        self.firstIndex = firstIndex
        self.ancestors = ancestors
    }

    /// The ancestors, and then this timeline.
    package var lineage: [Start] { ancestors + [Start(id: id, firstIndex: firstIndex)] }

    private struct Fields: Decodable {
        struct Ancestor: Decodable {
            let id: String
            let firstIndex: UInt64
        }

        let format: Int
        let clusterId: String
        let firstIndex: UInt64
        let ancestors: [Ancestor]
        let generation: String?
    }

    private struct Format: Decodable { let format: Int }

    /// - Throws: ``ArchiveError``: `damaged`, or `newerFormat`.
    package init(id: TimelineID, json: [UInt8]) throws(ArchiveError) {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        let invalid = ArchiveError(.damaged, id.fileKey, "not a valid timeline file")
        guard json.count <= Self.maxFileBytes, let format = try? decoder.decode(Format.self, from: Data(json)).format else { throw invalid }
        guard format <= Self.format else { throw ArchiveError.newerFormat(id.fileKey, "the timeline has format \(format)") }
        guard format == Self.format, let fields = try? decoder.decode(Fields.self, from: Data(json)),
            let clusterID = try? SourceID(parsing: fields.clusterId),
            let generation = Generation(parsing: fields.generation ?? "\(Generation.first)")
        else { throw invalid }
        var ancestors: [Start] = []
        for ancestor in fields.ancestors {
            guard let id = TimelineID(ancestor.id) else { throw invalid }
            ancestors.append(Start(id: id, firstIndex: ancestor.firstIndex))
        }
        self.init(id: id, clusterID: clusterID, firstIndex: fields.firstIndex, ancestors: ancestors, generation: generation)
        let lineage = lineage
        guard Set(lineage.map(\.id)).count == lineage.count,
            zip(lineage, lineage.dropFirst()).allSatisfy({ $0.firstIndex <= $1.firstIndex })
        else { throw invalid }
    }

    /// The file's bytes. The same timeline always gives the same bytes, so two leaders may both write it.
    package var json: [UInt8] {
        let ancestors = ancestors.map { #"{"first_index":\#($0.firstIndex),"id":"\#($0.id)"}"# }.joined(separator: ",")
        let text = #"{"ancestors":[\#(ancestors)],"cluster_id":"\#(clusterID)","first_index":\#(firstIndex),"format":\#(Self.format)"#
        let claimed = generation == .first ? "" : #","generation":"\#(generation)""#
        return Array("\(text)\(claimed)}\n".utf8)
    }
}
