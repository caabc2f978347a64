import Glibc

/// The variables of the process's environment. Tests set their own.
package struct Environment {
    var variables: [String: String]?

    /// - Parameter variables: nil for those of the process.
    package init(variables: [String: String]? = nil) { self.variables = variables }

    package subscript(name: String) -> String? {
        if let variables { return variables[name] }
        return getenv(name).map { String(cString: $0) }
    }
}
