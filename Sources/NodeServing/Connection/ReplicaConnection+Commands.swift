import Common
import NIOCore
import NodeConsensus

/// The commands of a client that has logged in, and SQL.
extension ReplicaConnection {
    /// How long a list of the binlog files waits for the sizes of all of them.
    ///
    /// After a node's start, the whole log may have to be read for them, which takes minutes. Monitoring gives up after some seconds, and
    /// tools that look for the name of their file do not need the sizes.
    private static let listTimeout = TimeAmount.milliseconds(1500)

    func handleCommand(_ payload: RawSpan, _ context: ChannelHandlerContext) throws {
        defer { parser.nextSequence = 0 }
        if let dump { return handle(payload, during: dump, context) }
        let command = try ClientCommand(decoding: payload)
        service.registry.update(client.id) { $0.since = .now() }
        switch command {
        case .quit: close(context)
        case .ping, .setOption, .initDatabase, .resetConnection: handleSession(command, context)
        case .query(let text):
            answer(text, context) { session, facts in SQLEvaluator.answer(to: text.span.bytes, session: &session, facts: facts) }
        case .statementPrepare, .statementExecute, .statementSendLongData, .statementClose, .statementReset:
            handleStatement(command, context)
        case .statistics: send([Array("Uptime: \(service.uptimeSeconds)  Kingbus binlog server".utf8)], context)
        case .processKill(let target): kill(UInt64(target), queryOnly: false, context)
        case .registerReplica(let command): register(command, context)
        case .binlogDump(let command): beginDump(command, context)
        case .binlogDumpGTID(let command): beginDump(command, context)
        case .unsupported(let byte):
            sendError(ErrorPacket(.unknownCommand, "A Kingbus binlog server does not support command \(byte)"), context)
        }
    }

    private func handleSession(_ command: ClientCommand, _ context: ChannelHandlerContext) {
        if case .resetConnection = command { (session, statements) = (SessionVariables(), PreparedStatements()) }
        if case .initDatabase(let name) = command {
            do { try session.change(to: String(decoding: name, as: UTF8.self)) } catch { return sendError(error.packet, context) }
        }
        sendOK(context)
    }

    private func handleStatement(_ command: ClientCommand, _ context: ChannelHandlerContext) {
        do throws(SQLError) {
            switch command {
            case .statementPrepare(let text):
                let response = try statements.prepare(text, version: service.version.number)
                var writer = PacketWriter(sequence: parser.nextSequence)
                writer.append(response, capabilities: handshake.capabilities)
                send(writer, context)
            case .statementExecute(let id, let bytes):
                let (statement, values) = try statements.execute(id, bytes)
                answer([], isBinary: true, context) { session, facts in
                    SQLEvaluator.answer(to: statement, parameters: values, session: &session, facts: facts)
                }
            case .statementSendLongData(let id): statements.takeLongData(id)
            case .statementClose(let id): statements.close(id)
            case .statementReset(let id):
                try statements.reset(id)
                sendOK(context)
            default: break
            }
        } catch {
            sendError(error.packet, context)
        }
    }

    // MARK: - SQL

    private var facts: ConnectionFacts {
        ConnectionFacts(id: UInt64(client.id), user: client.user, host: client.address, tls: tls, compression: handshake.compression)
    }

    /// Answers a statement.
    ///
    /// - Parameters:
    ///   - text: what the process list shows.
    ///   - isBinary: whether rows are sent as for a prepared statement.
    ///   - evaluate: called again if the facts lacked something.
    private func answer(
        _ text: [UInt8], isBinary: Bool = false, _ context: ChannelHandlerContext,
        evaluate: @escaping (inout SessionVariables, SQLFacts) -> SQLAnswer
    ) {
        answer(text, service.facts(for: facts, statement: text, isCaughtUp: false), isBinary: isBinary, context, evaluate: evaluate)
    }

    /// Adds what the statement needs to the facts, one thing after the other, until there is an answer.
    private func answer(
        _ text: [UInt8], _ known: SQLFacts, isBinary: Bool, _ context: ChannelHandlerContext,
        evaluate: @escaping (inout SessionVariables, SQLFacts) -> SQLAnswer
    ) {
        switch evaluate(&session, known) {
        case .needs(.committed):
            // If the cluster cannot be asked, the answer is what this node has.
            let resume = suspend(context) { [self] in
                let current = service.facts(for: facts, statement: text, isCaughtUp: true)
                answer(text, current, isBinary: isBinary, context, evaluate: evaluate)
            }
            service.whenCaughtUp { _ in resume() }
        case .needs(.source): answer(text, service.addingSource(to: known), isBinary: isBinary, context, evaluate: evaluate)
        case .needs(.binlogFiles):
            whenFilesAreKnown(context) { [self] in
                answer(text, service.addingFiles(to: known), isBinary: isBinary, context, evaluate: evaluate)
            }
        case .ok: sendOK(context)
        case .error(let error): sendError(error.packet, context)
        case .kill(let target, let queryOnly): kill(target, queryOnly: queryOnly, context)
        case .resultSet(let result):
            var writer = PacketWriter(sequence: parser.nextSequence)
            if isBinary {
                writer.appendBinary(result.protocolResultSet, capabilities: handshake.capabilities)
            } else {
                writer.append(result.protocolResultSet, capabilities: handshake.capabilities)
            }
            send(writer, context)
        }
    }

    /// Calls `body` when the sizes of all binlog files are known, or after ``listTimeout``.
    private func whenFilesAreKnown(_ context: ChannelHandlerContext, _ body: @escaping () -> Void) {
        let (files, segments, snapshot) = (service.files, service.segments, service.committed.snapshot)
        guard files.mustReadLong(segments, snapshot) else { return body() }
        let resume = suspend(context, body)
        context.eventLoop.scheduleTask(in: Self.listTimeout) { resume() }
        files.readAll(segments, snapshot, then: resume)
    }

    /// - Parameter queryOnly: whether only the connection's current statement is ended, which can only be a dump.
    private func kill(_ target: UInt64, queryOnly: Bool, _ context: ChannelHandlerContext) {
        guard let number = UInt32(exactly: target), let user = service.registry.user(of: number) else {
            return sendError(ErrorPacket(.noSuchThread, "Unknown thread id: \(target)"), context)
        }
        guard user == client.user else {
            return sendError(ErrorPacket(.killDenied, "You are not owner of thread \(target)"), context)
        }
        if !queryOnly || service.registry.isDumping(number) { _ = service.registry.close(number) }
        sendOK(context)
    }
}

extension SQLError {
    var packet: ErrorPacket { ErrorPacket(code: ErrorCode(rawValue: number), sqlState: sqlState, message: message) }
}

extension SQLResultSet {
    /// The result set as the text protocol sends it.
    var protocolResultSet: ResultSet {
        ResultSet(
            columns: columns.map { $0.kind == .integer ? .integer($0.name) : .text($0.name) },
            rows: rows.map { row in row.map { value in value.text.map { Array($0.utf8) } } })
    }
}
