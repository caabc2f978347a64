import Common
import NIOPosix

/// Runs work that waits for a store. That must not happen in a task.
package func blocking<Value: Sendable>(_ work: @escaping @Sendable () throws(ToolError) -> Value) async throws(ToolError) -> Value {
    do { return try await NIOThreadPool.singleton.runIfActive { try work() } } catch {
        throw error as? ToolError ?? ToolError(.failure, "\(error)")
    }
}
