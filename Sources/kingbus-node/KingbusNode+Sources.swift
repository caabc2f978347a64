import ArgumentParser
import Common

/// Completes the command line with the options of the environment and the configuration file.
extension KingbusNode {
    /// The options that the environment and the configuration file may set, without their dashes.
    static let settableOptions: Set<String> = Set(KingbusNode().declarations.map(\.name)).subtracting(["config", "check-config"])

    /// The command with the values of `sources` for the options that the command line does not have. It leaves out `--log-format`, which is
    /// needed earlier.
    ///
    /// - Throws: ``NodeError`` if the value of a flag is not true or false.
    func completed(from sources: OptionSources) throws -> KingbusNode {
        var arguments: [String] = []
        for (name, property) in declarations where Self.settableOptions.contains(name) {
            var values: [String] = []
            switch property {
            case let flag as Flag<Bool>: if try flag.wrappedValue || sources.flag(name) { arguments.append("--\(name)") }
            case let option as Option<String?>: values = (option.wrappedValue ?? sources.value(name)).map { [$0] } ?? []
            case let list as Option<[String]>: values = list.wrappedValue.isEmpty ? sources.values(name) : list.wrappedValue
            default: precondition(name == "log-format", "--\(name) must be a text, so that all its sources get the same checks")
            }
            // After a space, a value that begins with a dash would be read as an option.
            arguments += values.flatMap { $0.isEmpty ? ["--\(name)", ""] : ["--\(name)=\($0)"] }
        }
        return try Self.parse(arguments)
    }

    private var declarations: [(name: String, property: Any)] {
        // The storage of a wrapped property has an underscore before its name.
        Mirror(reflecting: self).children.map { (($0.label ?? "").dropFirst().lowercasedWords(joinedBy: "-"), $0.value) }
    }
}
