import LogFormat
import Testing

@testable import NodeBase

/// The change of the secret that encrypts the passwords in the log.
@Suite struct SecretChangeTests {
    private static func key(_ byte: UInt8) -> SecretKey { SecretKey([UInt8](repeating: byte, count: SecretKey.byteCount)) }

    /// The settings of a cluster with one password of each kind, encrypted with one secret.
    private func settings(_ secret: SecretKey) throws -> ClusterSettings {
        let sealer = Sealer(keys: [secret])
        func seal(_ owner: ClusterSettings.PasswordOwner) throws -> [UInt8] { try sealer.seal(Array("p".utf8), label: owner.label) }
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.keyCheck = try sealer.makeKeyCheck()
        settings.users = [.init(name: "repl", sealedVerifier: try seal(.user("repl")))]
        settings.users[0].oldPassword = .init(sealedVerifier: try seal(.formerly("repl")), end: 5)
        settings.register(
            RegisteredServer(name: "db1", url: "mysql://k@db1:3306", sealedPassword: try seal(.server("db1")), serverUUID: "1"), at: 1)
        return settings
    }

    private func sealer(_ secrets: SecretKey..., settings: ClusterSettings) -> Sealer {
        let sealer = Sealer(keys: secrets)
        sealer.follow(settings)
        return sealer
    }

    private func canOpenAll(_ sealer: Sealer, _ settings: ClusterSettings) -> Bool {
        settings.sealedPasswords.allSatisfy { (try? sealer.open($0.sealed, label: $0.owner.label)) == Array("p".utf8) }
    }

    @Test func `after a change, only the new secret is needed, and the servers and the upstream stay the same`() throws {
        let (old, new) = (Self.key(1), Self.key(2))
        let before = try settings(old)
        #expect(before.sealedPasswords.count == 4)
        let both = sealer(new, old, settings: before)
        #expect(both.report.needsOther && !both.report.isWrong)

        var after = before
        let hasChanged = try both.sealAgain(&after)
        #expect(hasChanged)
        #expect(canOpenAll(Sealer(keys: [new]), after) && canOpenAll(both, after) && !canOpenAll(Sealer(keys: [old]), after))
        #expect(after.upstream.sealedPassword == after.failover["db1"]?.sealedPassword)
        #expect(after.upstream.isSameOrder(as: before.upstream))
        let report = sealer(new, settings: after).report
        #expect(!report.isOutdated && !report.isWrong && report.check != both.report.check && report.first == both.report.first)
        let renewed = after
        let hasChangedAgain = try both.sealAgain(&after)
        #expect(!hasChangedAgain && after == renewed)
    }

    @Test func `until the secret has changed, new passwords are encrypted with the old one, which all members have`() throws {
        let (old, new) = (Self.key(1), Self.key(2))
        var settings = try settings(old)
        let both = sealer(new, old, settings: settings)
        #expect(try Sealer(keys: [old]).open(both.seal([7], label: "a"), label: "a") == [7])
        _ = try both.sealAgain(&settings)
        both.follow(settings)
        #expect(try Sealer(keys: [new]).open(both.seal([7], label: "a"), label: "a") == [7])
        // A member without the cluster's secret stores nothing that others cannot read.
        #expect(throws: NodeError.self) { try sealer(old, settings: settings).seal([7], label: "a") }
    }

    @Test func `a secret that is removed from the file too early stays in memory until it is no longer needed`() throws {
        let (old, new) = (Self.key(1), Self.key(2))
        var settings = try settings(old)
        let sealer = sealer(old, settings: settings)
        #expect(!sealer.replaceKeys(with: [new]))
        #expect(canOpenAll(sealer, settings) && sealer.report.needsOther)
        _ = try sealer.sealAgain(&settings)
        sealer.follow(settings)
        #expect(sealer.replaceKeys(with: [new]))
        #expect(!sealer.report.isOutdated)
        #expect(throws: NodeError.self) { try sealer.open(Sealer(keys: [old]).seal([7], label: "a"), label: "a") }
    }

    @Test func `if the secret is lost, a new one takes its place, and the report names the passwords to set again`() throws {
        let new = Self.key(2)
        var settings = try settings(Self.key(1))
        let sealer = sealer(new, settings: settings)
        #expect(sealer.report.lacksClusterSecret && sealer.report.unreadable == ["user repl", "server db1"])
        let before = settings
        _ = try sealer.sealAgain(&settings)
        #expect(settings.sealedPasswords.map(\.sealed) == before.sealedPasswords.map(\.sealed))
        sealer.follow(settings)
        #expect(!sealer.report.isOutdated && sealer.report.isWrong)

        settings.users[0].sealedVerifier = try sealer.seal([7], label: "user:repl")
        var server = try #require(settings.failover["db1"])
        server.sealedPassword = []
        settings.register(server, at: 2)
        sealer.follow(settings)
        #expect(!sealer.report.isWrong)
    }

    @Test func `the upstream's password is named if no server is registered`() throws {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.upstream.sealedPassword = [1]
        #expect(sealer(Self.key(1), settings: settings).report.unreadable == ["upstream"])
    }
}
