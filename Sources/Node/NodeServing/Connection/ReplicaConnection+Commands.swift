import Common
import MySQLWire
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
        case .query(let text) where takesSeveralStatements:
            answerFirst(of: SQLStatementList(text, version: service.version.number), context)
        case .query(let text): answer(text, context)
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
        // 0 is MYSQL_OPTION_MULTI_STATEMENTS_ON, and the only other option is its opposite.
        if case .setOption(let option) = command { takesSeveralStatements = option == 0 }
        if case .initDatabase(let name) = command {
            let (name, takesAny) = (String(decoding: name, as: UTF8.self), service.passesDefinitions(for: client.user))
            do { try session.change(to: name, takesAny: takesAny) } catch { return sendError(error.packet, context) }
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
                answer([], service.facts(for: facts, statement: [], isCaughtUp: false), isBinary: true, context) { session, facts in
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

    /// Answers the next statement of a query that has several.
    func continueQuery(_ context: ChannelHandlerContext) {
        guard let laterStatements else { return }
        parser.nextSequence = sequenceAfterAnswer
        answerFirst(of: laterStatements, context)
        parser.nextSequence = 0
    }

    private func answerFirst(of list: SQLStatementList, _ context: ChannelHandlerContext) {
        var list = list
        let text = list.removeFirst()
        laterStatements = list.isEmpty ? nil : list
        answer(text, context)
    }

    /// Answers a statement that came as text.
    private func answer(_ text: [UInt8], _ context: ChannelHandlerContext) {
        let known = service.facts(for: facts, statement: text, isCaughtUp: false)
        if known.getsDefinitions {
            var evaluator = SQLEvaluator(session: session, facts: known)
            do {
                if let question = try evaluator.definitionQuestion(text) { return ask(question, evaluator, since: .now(), context) }
            } catch { return sendError(error.packet, context) }
        }
        answer(text, known, isBinary: false, context) { session, facts in
            SQLEvaluator.answer(to: text.span.bytes, session: &session, facts: facts)
        }
    }

    /// Sends rows in the text protocol.
    func send(_ result: ResultSet, _ context: ChannelHandlerContext) {
        var writer = PacketWriter(sequence: parser.nextSequence)
        var encoder = ResultSetEncoder(columns: result.columns, capabilities: handshake.capabilities, status: status, into: &writer)
        for row in result.rows { encoder.append(row, into: &writer) }
        encoder.finish(into: &writer)
        send(writer, context)
    }

    /// Adds what the statement needs to the facts, one thing after the other, until there is an answer.
    ///
    /// - Parameters:
    ///   - text: what the process list shows.
    ///   - isBinary: whether rows are sent as for a prepared statement.
    ///   - evaluate: called again if the facts lacked something.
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
        case .needs(.replicas): answer(text, service.addingReplicas(to: known), isBinary: isBinary, context, evaluate: evaluate)
        case .needs(.binlogFiles):
            whenFilesAreKnown(context) { [self] in
                answer(text, service.addingFiles(to: known), isBinary: isBinary, context, evaluate: evaluate)
            }
        case .ok: sendOK(context)
        case .error(let error): sendError(error.packet, context)
        case .kill(let target, let queryOnly): kill(target, queryOnly: queryOnly, context)
        case .resultSet(let result) where isBinary:
            var writer = PacketWriter(sequence: parser.nextSequence)
            writer.appendBinary(result.protocolResultSet, capabilities: handshake.capabilities)
            send(writer, context)
        case .resultSet(let result): send(result.protocolResultSet, context)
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
