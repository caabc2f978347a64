import Common
import MySQLWire
import NIOCore
import Synchronization

/// Questions about definitions, which the upstream answers.
///
/// While no upstream can be asked, the client waits, and in the end it loses its connection. Tools connect again after that. After an error,
/// go-mysql ends or drops rows, and python-mysql-replication makes up the names of columns.
extension ReplicaConnection {
    /// Longer than a failover takes.
    private static let definitionTimeout = TimeAmount.seconds(120)
    private static let definitionRetryInterval = TimeAmount.milliseconds(500)

    /// Answers with what the upstream answers.
    ///
    /// - Parameter start: when the question came.
    func ask(_ question: DefinitionQuestion, _ evaluator: SQLEvaluator, since start: NIODeadline, _ context: ChannelHandlerContext) {
        let deadline: NIODeadline = start + Self.definitionTimeout
        guard NIODeadline.now() < deadline else { return close(context) }
        let outcome = DefinitionOutcome()
        let resume = suspend(context) { [self] in
            cancelWait.take()?()
            var evaluator = evaluator
            switch outcome.value.withLock({ $0 }) {
            case .unavailable:
                let again = suspend(context) { [self, evaluator] in ask(question, evaluator, since: start, context) }
                context.eventLoop.scheduleTask(in: Self.definitionRetryInterval) { again() }
            case .error(let error): sendError(error, context)
            case .rows(let all):
                do throws(SQLError) {
                    send(try evaluator.select(from: all, by: question), context)
                } catch { sendError(error.packet, context) }
            }
        }
        let timeout = context.eventLoop.scheduleTask(deadline: deadline) { resume() }
        cancelWait = { timeout.cancel() }
        // Later attempts get more time: a server with many tables may be slow, and not dead.
        service.definitions.ask(question.statement, within: max(Definitions.answerTimeout, NIODeadline.now() - start)) { answer in
            outcome.value.withLock { $0 = answer }
            resume()
        }
    }
}

/// Takes the upstream's answer from its thread to the connection's loop.
private final class DefinitionOutcome: Sendable {
    let value = Mutex<Definitions.Answer>(.unavailable)
}
