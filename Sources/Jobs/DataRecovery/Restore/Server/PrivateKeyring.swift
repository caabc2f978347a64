import Common
import FoundationEssentials
import Glibc

/// Gives the private server a copy of each keyring file that it would open.
///
/// A server rewrites the whole file when it adds a key. If it shared the file with production, it would erase the keys that production has
/// added since. `--no-defaults` does not prevent that, because three things name such a file:
/// - the configuration of a component in the plugin folder, if there is a manifest beside mysqld;
/// - the same in a copied data directory;
/// - the option of a keyring plugin, or its default.
struct PrivateKeyring {
    /// How the server is started.
    struct Launch {
        var path: String
        /// They stand after all other options.
        var options: [String]
        var hasKeyring: Bool
        /// The options that a wrapper script adds.
        fileprivate var scripted: [String]
    }

    /// Where packages have their plugins, below the base folder.
    private static let pluginFolders: [String] = ["lib/plugin", "lib/mysql/plugin", "lib64/mysql/plugin", "lib64/plugin"]
    /// The plugins that keep keys in a file, and its default name in one of ``defaultFolders``.
    private static let plugins: [(name: String, file: String)] = [
        ("keyring_file", "keyring"), ("keyring_encrypted_file", "keyring_encrypted"),
    ]
    private static let defaultFolders: [String] = ["/var/lib/mysql-keyring", "/usr/local/mysql/keyring"]

    /// The private server's folder, which gets the copies.
    let folder: String
    /// Its data directory. A backup's files must be there already.
    let dataPath: String

    /// Makes the copies. Call it once, before the first start.
    func prepare(for program: ServerProgram) throws(ToolError) -> Launch {
        // --help would show the values, but it opens the keyring. --version ends a program that does not take --print-defaults.
        let asking = try BoundProcess(
            program.path, ["--defaults-file=/dev/null", "--print-defaults", "--version"], environment: program.environment,
            output: "\(folder)/arguments")
        asking.wait {}
        let printed = asking.lastLines.last { $0.hasPrefix("--") } ?? ""
        let scripted = printed.matches(of: /--.*?(?= --| ?$)/).map { String($0.output) }.filter { $0 != "--version" }
        let own = try redirect(program.executable, options: program.options + scripted)
        // The last option wins, so a wrapper script that appends one of these would lead the server back to the original.
        guard own.contains(where: { Self.value(of: Self.name(of: $0), in: scripted) != nil }) else {
            return Launch(path: program.path, options: program.options + own, hasKeyring: !own.isEmpty, scripted: scripted)
        }
        return Launch(path: program.executable, options: program.options + scripted + own, hasKeyring: true, scripted: [])
    }

    /// Gives a server without a keyring an empty one, so that it can create encrypted tables.
    func addingOwn(to launch: Launch, of program: ServerProgram) throws(ToolError) -> Launch {
        let (options, keys) = (launch.options + launch.scripted, try copy(nil))
        let plugins = try Self.pluginFolder(of: program.executable, options: options)
        guard !Self.exists("\(plugins)/keyring_file.so") else {
            let added = ["--early-plugin-load=keyring_file.so", "--loose-keyring_file_data=\(keys)"]
            return Launch(path: launch.path, options: launch.options + added, hasKeyring: true, scripted: launch.scripted)
        }
        // From MySQL 8.4 on, only a manifest beside the program loads a keyring. For that, the path of a link counts.
        let (component, own) = ("component_keyring_file", "\(folder)/keyring")
        guard mkdir(own, 0o700) == 0, symlink(program.executable, "\(own)/mysqld") == 0 else { throw .system("cannot create \(own)") }
        for name in Self.names(in: plugins) where !Self.isConfiguration(name) { symlink("\(plugins)/\(name)", "\(own)/\(name)") }
        try Self.write(Data(#"{"components": "file://\#(component)"}"#.utf8), to: "\(own)/mysqld.my")
        try Self.write(Data(#"{"path": \#(Self.quoted(keys)), "read_only": false}"#.utf8), to: "\(own)/\(component).cnf")
        let base = "--basedir=\(program.executable.replacing(/[^\/]+$/, with: ".."))"
        return Launch(path: "\(own)/mysqld", options: [base] + options + ["--plugin-dir=\(own)"], hasKeyring: true, scripted: [])
    }

    /// Copies the keyrings that a mysqld would open with some options, and returns the options that lead it to the copies.
    func redirect(_ executable: String, options: [String]) throws(ToolError) -> [String] {
        var own: [String] = []
        for (plugin, file) in Self.plugins where options.contains(where: { $0.contains("\(plugin).so") }) {
            let usual = Self.defaultFolders.map { "\($0)/\(file)" }.first(where: Self.exists)
            let path = try copy(Self.value(of: "\(plugin)_data", in: options) ?? usual)
            own.append("--loose-\(plugin)_data=\(path)")
        }
        for name in Self.names(in: dataPath) where Self.isConfiguration(name) {
            try rewrite("\(dataPath)/\(name)", to: "\(dataPath)/\(name)")
        }
        guard Self.exists("\(executable).my") else { return own }
        let (original, linked) = (try Self.pluginFolder(of: executable, options: options), "\(folder)/plugin")
        guard mkdir(linked, 0o700) == 0 else { throw .system("cannot create \(linked)") }
        for name in Self.names(in: original) {
            if Self.isConfiguration(name) {
                try rewrite("\(original)/\(name)", to: "\(linked)/\(name)")
            } else if symlink("\(original)/\(name)", "\(linked)/\(name)") != 0 {
                throw .system("cannot create \(linked)/\(name)")
            }
        }
        return own + ["--plugin-dir=\(linked)"]
    }

    /// Writes the configuration of a component with the path of a copy. The rest stays, such as the password of an encrypted keyring.
    private func rewrite(_ source: String, to target: String) throws(ToolError) {
        guard let bytes = FileManager.default.contents(atPath: source) else { return }
        var text = String(decoding: bytes, as: UTF8.self)
        if let entry = text.firstMatch(of: /"path"\s*:\s*("(?:[^\x22\\]|\\.)*")/) {
            let path = try copy(try? JSONDecoder().decode(String.self, from: Data(entry.1.utf8)))
            text.replaceSubrange(entry.range, with: "\"path\": \(Self.quoted(path))")
        }
        try Self.write(Data(text.utf8), to: target)
    }

    /// Returns the path of a new copy. It is empty if the keyring is missing or cannot be read: a dump needs none of its keys.
    private func copy(_ keyring: String?) throws(ToolError) -> String {
        let keys = keyring.flatMap { FileManager.default.contents(atPath: $0.hasPrefix("/") ? $0 : "\(dataPath)/\($0)") }
        let path = "\(folder)/keyring-\(UInt64.random(in: 0...UInt64.max))"
        try Self.write(keys ?? Data(), to: path)
        return path
    }

    private static func pluginFolder(of executable: String, options: [String]) throws(ToolError) -> String {
        let base = value(of: "basedir", in: options) ?? executable.replacing(/[^\/]+$/, with: "..")
        for candidate in value(of: "plugin_dir", in: options).map({ [$0] }) ?? pluginFolders {
            guard let resolved = realpath(candidate.hasPrefix("/") ? candidate : "\(base)/\(candidate)", nil) else { continue }
            defer { free(resolved) }
            return String(cString: resolved)
        }
        throw ToolError(
            .failure, "nothing was changed: the temporary MySQL server needs a keyring, but the plugins of \(executable) were not found",
            hint: "specify the plugin directory with --mysqld-option=--plugin-dir=DIR")
    }

    /// `plugin_dir` for `--loose-plugin-dir=/a`.
    private static func name(of option: String) -> String {
        String(option.prefix { $0 != "=" }).replacing("-", with: "_").replacing(/^__(loose_)?/, with: "")
    }

    /// The last value of an option, which stands after `=` or in the next word.
    static func value(of wanted: String, in options: [String]) -> String? {
        let words = options.flatMap { option -> [String] in
            option.wholeMatch(of: /(--[^= ]+)[= ](.*)/).map { [String($0.1), String($0.2)] } ?? [option]
        }
        return words.dropLast().lastIndex { $0.hasPrefix("--") && name(of: $0) == wanted }.map { words[$0 + 1] }
    }

    private static func quoted(_ text: String) -> String { String(decoding: (try? JSONEncoder().encode(text)) ?? Data(), as: UTF8.self) }
    private static func isConfiguration(_ name: String) -> Bool { name.contains("keyring") && name.hasSuffix(".cnf") }
    private static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }
    private static func names(in path: String) -> [String] { (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [] }

    private static func write(_ bytes: Data, to path: String) throws(ToolError) {
        guard FileManager.default.createFile(atPath: path, contents: bytes), chmod(path, 0o600) == 0 else {
            throw .system("cannot write \(path)")
        }
    }
}
