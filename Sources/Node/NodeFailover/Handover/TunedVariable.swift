import LogFormat
import MySQLClient

/// A MySQL variable that Kingbus persists once, when it registers a server, and that `leave` reverts. Kingbus does not set it again if an
/// operator changes it.
package struct TunedVariable: Hashable, Sendable {
    static let all = [ApplierWorkers.setting, ConnectErrors.setting]

    package let name: String
    let value: String

    var statement: String { "SET PERSIST \(name) = \(value)" }

    /// The statements that restore the former value; none if Kingbus has not set the variable, or an operator has persisted another value
    /// since.
    ///
    /// - Parameter own: the server's settings before Kingbus.
    func statements(revertingTo own: FormerSettings?, at facts: ObservedServer) -> [String] {
        guard let former = own?.variables[name], facts.persisted?[name] == value else { return [] }
        let saving = Handback.statements(saving: name, as: former.persisted, at: facts)
        return (facts[name] == value ? ["SET GLOBAL \(name) = \(former.value)"] : []) + saving
    }
}
