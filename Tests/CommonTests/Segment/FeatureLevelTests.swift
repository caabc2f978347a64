import Common
import LogFormat
import Testing

@Suite struct FeatureLevelTests {
    private func field(_ tag: UInt16, _ value: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: tag)
        bytes.append(littleEndian: UInt32(value.count))
        return bytes + value
    }

    /// A level's field as a later build writes it.
    private func level(_ number: UInt64, _ release: String) -> [UInt8] {
        var value: [UInt8] = []
        value.append(littleEndian: number)
        return field(11, value + Array(release.utf8))
    }

    @Test func `settings of level 1 have no field for it, and later ones have it at the end`() throws {
        var settings = try SegmentSamples.fullState().settings
        settings.featureLevel = .one
        let first = settings.encoded()
        #expect(try ClusterSettings(decoding: first.span.bytes) == settings)
        settings.featureLevel = .two
        #expect(settings.encoded() == first + level(2, "0.2.0"))
        #expect(try ClusterSettings(decoding: settings.encoded().span.bytes) == settings)
    }

    @Test func `the highest level that is supported is this release's, or an older one's`() {
        #expect(FeatureLevel.supported == FeatureLevel.allCases.max())
        func numbers(_ release: String) -> [Int] { release.split(separator: ".").compactMap { Int($0) } }
        #expect(!numbers(kingbusVersion).lexicographicallyPrecedes(numbers(FeatureLevel.supported.release)))
    }

    @Test func `a log of a higher level names the release that it needs, whatever else is new in it`() throws {
        var state = try SegmentSamples.fullState()
        state.settings.featureLevel = .one
        let settings = state.settings.encoded() + level(99, "1.4.0") + field(99, [])
        // A state whose members have a new field, too: they come before the settings.
        let bytes = field(7, field(2, [])) + field(8, settings)
        for error in [
            #expect(throws: CodecError.self) { try ClusterSettings(decoding: settings.span.bytes) },
            #expect(throws: CodecError.self) { try LogState(decoding: bytes.span.bytes) },
        ] {
            #expect(error?.code == .unsupported)
            #expect(error?.reason.contains("requires release 1.4.0 or newer of Kingbus; this is \(kingbusVersion)") == true)
        }
    }

    @Test(arguments: ["", "\u{1b}[2J", String(repeating: "1", count: 40)])
    func `a release that cannot be shown is not shown`(release: String) {
        let bytes = level(99, release)
        let error = #expect(throws: CodecError.self) { try ClusterSettings(decoding: bytes.span.bytes) }
        #expect(error?.reason.contains("requires a newer release of Kingbus") == true)
    }

    @Test func `there is no level 0`() {
        let bytes = level(0, "0.2.0")
        let error = #expect(throws: CodecError.self) { try ClusterSettings(decoding: bytes.span.bytes) }
        #expect(error?.code == .invalid)
    }

    @Test func `a raise never lowers the level, and leaves the stored policy of an old cluster alone`() {
        var settings = ClusterSettings(segmentSize: 1)
        let policy = settings.failover.policy
        settings.raiseFeatureLevel(to: .oldestWritten)
        #expect(settings.featureLevel == .eight && settings.failover.policy == policy && policy.refusalTime == .unset)
        settings.raiseFeatureLevel(to: .nine)
        settings.raiseFeatureLevel(to: .oldestWritten)
        #expect(settings.featureLevel == .nine)
    }

    @Test func `an entry cannot lower the level`() throws {
        var state = try SegmentSamples.begun()
        var settings = state.settings
        settings.featureLevel = .two
        try state.fold(.settings, settings.encoded())
        settings.featureLevel = .one
        #expect(throws: CodecError.self) { try state.fold(.settings, settings.encoded()) }
        #expect(state.settings.featureLevel == .two)
    }

    @Test func `users have the bytes that release 0.1.0 stored, unless they have an old password`() throws {
        var settings = ClusterSettings(segmentSize: 1)
        let empty = settings.encoded()
        settings.users = [.init(name: "a", sealedVerifier: [1]), .init(name: "b", sealedVerifier: [2])]
        // The fields of that release, before the key check, which comes last.
        let users = field(8, field(1, Array("a".utf8)) + field(2, [1])) + field(8, field(1, Array("b".utf8)) + field(2, [2]))
        let keyCheck = field(10, [])
        #expect(settings.encoded() == Array(empty.dropLast(keyCheck.count)) + users + keyCheck)

        settings.users[0].oldPassword = .init(sealedVerifier: [3], end: 5)
        #expect(try ClusterSettings(decoding: settings.encoded().span.bytes) == settings)
    }

    @Test func `a setting that older members cannot read is refused until the level allows it`() throws {
        let additions = [ClusterSettings.Addition("an age of the log", .two) { $0.retainAge != nil }]
        var settings = ClusterSettings(segmentSize: 1)
        try settings.checkLevel(additions)
        settings.retainAge = 5
        let error = #expect(throws: ClusterSettings.LevelError.self) { try settings.checkLevel(additions) }
        #expect(error?.description == "an age of the log requires all members to run 0.2.0 or newer")
        settings.featureLevel = .two
        try settings.checkLevel(additions)
    }
}
