import Common
import Foundation
import MySQLWire
import NIOCore
import Synchronization
import Testing

@testable import ClusterAPI
@testable import MySQLClient

/// Passes the requests of a job on to real servers, and appends the run to a file.
final class Recorder: NodeStandIn {
    /// The exit code of a process that was ended before a change.
    private static let killedCode: Int32 = 9

    private let run: Mutex<RecordedRun>
    private let maxChanges: Int
    private let path: String

    init(_ command: JobCommand, maxChanges: Int, appendingTo path: String) {
        run = Mutex(RecordedRun(command: command))
        (self.maxChanges, self.path) = (maxChanges, path)
    }

    /// Runs the job. Before its change number `maxChanges + 1`, this ends the whole process.
    func record() async throws {
        let provider: ServerStandIns.Provider = { url, password, options in
            Result { () throws(ClientError) in try Connection(to: url, password, options, self) }
        }
        try await ServerStandIns.provider.withValue(provider) {
            try await NodeStandIns.current.withValue(self) { try await run.withLock(\.command).run() }
        }
        try save()
    }

    func response(to method: String, _ url: String, body: [UInt8]?, send: () async throws -> NodeResponse) async throws -> NodeResponse {
        let request = Request(method, url, body: body)
        begin(request)
        do {
            let response = try await send()
            add(request, Answer(response))
            return response
        } catch {
            add(request, .lost(code: nil, reason: "no answer"))
            throw error
        }
    }

    private func begin(_ request: Request) {
        guard request.kind == .change, run.withLock(\.changeCount) >= maxChanges else { return }
        run.withLock { $0.unsent = request }
        _exit((try? save()) == nil ? 1 : Self.killedCode)
    }

    private func add(_ request: Request, _ answer: Answer) {
        run.withLock { $0.exchanges.append(Exchange(request: request, answer: answer)) }
    }

    private func exchange<Value>(_ request: Request, _ answer: (Value) -> Answer, _ send: () throws(ClientError) -> Value)
        throws(ClientError) -> Value
    {
        begin(request)
        do {
            let value = try send()
            add(request, answer(value))
            return value
        } catch {
            add(request, Answer(error))
            throw error
        }
    }

    private func save() throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let line = try run.withLock { try encoder.encode($0) } + Data("\n".utf8)
        let file = try FileHandle(forWritingTo: URL(filePath: path))
        try file.seekToEnd()
        try file.write(contentsOf: line)
    }

    private final class Connection: ServerStandIn {
        private let real: MySQLConnection
        private let url: MySQLURL
        private let recorder: Recorder

        var serverVersion: String { real.serverVersion }
        var connectionID: UInt32 { real.connectionID }

        init(to url: MySQLURL, _ password: SecretBytes?, _ options: MySQLConnection.Options, _ recorder: Recorder) throws(ClientError) {
            (self.url, self.recorder) = (url, recorder)
            let greeting: (MySQLConnection) -> Answer = { .greeting(version: $0.serverVersion, connectionID: $0.connectionID) }
            real = try recorder.exchange(Request(login: url), greeting) { () throws(ClientError) in
                try ServerStandIns.provider.withValue(nil) {
                    Result { () throws(ClientError) in try MySQLConnection(to: url, password: password, options: options) }
                }.get()
            }
        }

        func answer(to statement: [UInt8]) throws(ClientError) -> MySQLConnection.Answer {
            try recorder.exchange(Request(statement: statement, at: url), { Answer($0) }) { () throws(ClientError) in
                var batch = StatementBatch()
                batch.append(statement.span.bytes)
                var answers: [MySQLConnection.Answer] = []
                try real.run(batch) { answers.append($1) }
                return answers[0]
            }
        }

        func dump(_ command: ClientCommand) throws(ClientError) -> [UInt8] {
            try recorder.exchange(Request(command, at: url), { .packets(Data($0)) }) { () throws(ClientError) in
                real.send(command)
                var writer = PacketWriter(sequence: 1)
                while true {
                    let payload = try real.nextPayload(until: .inMilliseconds(60_000))
                    writer.append(payload)
                    if payload.first != OKPacket.header { return writer.bytes }
                }
            }
        }
    }
}

/// `IntegrationTests/Interruption` starts this as a process, so that it can be killed, and so that no change of a job compiles those tests again.
@Suite struct Recording {
    /// A line each: the file, the most changes, and the fields of a ``JobCommand``.
    private static let order = ProcessInfo.processInfo.environment["KINGBUS_TEST_JOB"]

    @Test(.enabled(if: order != nil)) func `a job succeeds with real servers`() async throws {
        let lines = try #require(Self.order).components(separatedBy: "\n")
        let command = JobCommand(job: lines[2], password: lines[3], admin: lines[4], arguments: Array(lines[5...]))
        try await Recorder(command, maxChanges: try #require(Int(lines[1])), appendingTo: lines[0]).record()
    }
}
