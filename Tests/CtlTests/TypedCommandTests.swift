import ArgumentParser
import ClusterAPI
import Common
import NIOHTTP1
import Testing
import ToolArguments

@testable import kingbus_ctl

@Suite struct TypedCommandTests {
    private func words(_ text: String) -> [String] { text.split(separator: " ").map(String.init) }

    @Test(arguments: [
        ("--admin http://a:1 status", "status --admin http://a:1"),
        ("--admin=http://a:1 --output json members list", "members list --admin=http://a:1 --output json"),
        ("-o json members --tls-ca ca.pem list", "members list -o json --tls-ca ca.pem"),
        ("-ojson --watch 5 status", "status -ojson --watch 5"), ("--watch status", "status --watch"),
        ("status --admin http://a:1", "status --admin http://a:1"),
        ("--token-file t members remove -- --n3", "members remove --token-file t -- --n3"),
        ("--help", "--help"), ("", ""), ("help members", "help members"),
        ("---completion members remove -- positional@0 3 0", "---completion members remove -- positional@0 3 0"),
    ]) func `options that every command has may come before the command`(typed: String, read: String) {
        let command = TypedCommand(words(typed))
        #expect(command.arguments == words(read))
        #expect(command.problem == nil)
    }

    @Test(arguments: [
        ("member ls", "members list"), ("member rm n3 --yes", "members remove n3 --yes"), ("ls members", "members list"),
        ("-o json get replicas", "replicas -o json"), ("list nodes", "members list"), ("delete consumer cdc", "consumers remove cdc"),
        ("show upstream", "upstream show"), ("create user cdc", "users add cdc"), ("version", "--version"),
    ]) func `names that other tools use are understood`(typed: String, read: String) {
        #expect(TypedCommand(words(typed)).arguments == words(read))
    }

    @Test(arguments: [
        ("statsu", "unknown command 'statsu' (did you mean 'status'?)"), ("cons", "unknown command 'cons' (did you mean 'consumers'?)"),
        ("members lits", "unknown command 'members lits' (did you mean 'list'?)"), ("xyz", "unknown command 'xyz'"),
        ("--outptu json status", "unknown option '--outptu' (did you mean '--output'?)"),
        ("mysql://repl:secret@db1", "a command is missing"), ("-o json", "a command is missing"), ("--admin", "--admin needs a value"),
        ("flashback --repair", "flashback is a separate program: run flashback --help"),
    ]) func `an unknown name is reported with a similar one`(typed: String, problem: String) {
        #expect(TypedCommand(words(typed)).problem == problem)
    }

    @Test(arguments: ["failover --help", "-c shop failover -h", "help failover"])
    func `the help of failover has its options and its subcommands`(typed: String) throws {
        let error = try #require(throws: CleanExit.self) { try TypedCommand(words(typed)).parsed() }
        let help = KingbusCtl.message(for: error)
        for entry in ["--to <name>", "--force", "--away", "settings", "test-hook"] { #expect(help.contains("\n  \(entry)  "), "\(help)") }
    }

    @Test func `the main help leads to restore and flashback under recovery`() throws {
        let section = try #require(KingbusCtl.helpMessage().split(separator: "\n\n").first { $0.contains("RECOVERY SUBCOMMANDS:") })
        #expect(section.contains("\n  restore ") && section.contains("flashback"))
    }

    @Test func `all commands that are offered can be parsed`() throws {
        let command = try TypedCommand(words("-o json status --watch 0.5")).parsed() as? StatusCommand
        #expect(command?.connection.output == .json)
        #expect(command?.repetition.interval?.time == .milliseconds(500))
        #expect(try (TypedCommand(words("members ls --watch")).parsed() as? MembersCommand.List)?.repetition.interval == .standard)
        for wrong in ["status --watch x", "status --watch 0", "replicas --watch=2d"] {
            #expect(throws: (any Error).self) { try TypedCommand(words(wrong)).parsed() }
        }
    }

    @Test func `an error as JSON has the code of the API, or one for its kind`() {
        let body = Array(#"{"error":{"code":"conflict","message":"m","hint":"h"}}"#.utf8)
        #expect(
            AdminClient.failure(.conflict, body, "http://n1").json
                == #"{"error":{"code":"conflict","hint":"h","message":"http:\/\/n1: m"}}"#)
        #expect(ToolError(.timedOut, "m").json == #"{"error":{"code":"timed_out","hint":"","message":"m"}}"#)
    }

    @Test func `completion asks the cluster that the typed options name`() {
        #expect(
            NameCompletion.connectionOptions(words("kingbus-ctl --admin 'http://a:1' members remove --yes --watch --tls-ca=ca.pem n"))
                == words("--admin http://a:1 --tls-ca=ca.pem"))
    }
}
