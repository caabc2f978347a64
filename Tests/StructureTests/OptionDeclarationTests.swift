import Testing

@testable import ArgumentParser
@testable import binlog_inspect
@testable import flashback
@testable import kingbus_ctl
@testable import kingbus_node

/// The parser's own checks, which a release and the build of `scripts/test` do not make at each start.
@Suite struct OptionDeclarationTests {
    private struct Ambiguous: ParsableCommand {
        @Flag(name: .short) var force = false
        @Flag(name: .short) var follow = false
    }

    private func validate(_ command: any ParsableCommand.Type) throws {
        try command._validate(parent: nil)
        try command.configuration.subcommands.forEach(validate)
    }

    @Test("no command has two options with one name, or an argument that cannot be given")
    func declarations() throws {
        let programs: [any ParsableCommand.Type] = [KingbusNode.self, KingbusCtl.self, BinlogInspect.self, Flashback.self]
        try programs.forEach(validate)
        #expect(throws: ParsableArgumentsValidationError.self) { try validate(Ambiguous.self) }
    }
}
