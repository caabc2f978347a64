import Common

extension String {
    /// A hint in which the commands name the cluster as the person has. Without that, a copied command would find no cluster, or another one.
    ///
    /// - Parameter cluster: the value of `-c`; nil leaves the hint as it is.
    package func naming(cluster: String?) -> String {
        guard let cluster else { return self }
        let program = "kingbus-ctl "
        // These get the cluster from a file or a folder.
        let withoutName: Set<Substring> = ["init", "apply", "backup", "recover"]
        let parts = split(separator: program, omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(String(parts[0])) { text, rest in
            let command = rest.prefix(while: \.isLetter)
            let isNeeded = !command.isEmpty && !withoutName.contains(command) && !rest.contains(" -c ")
            return text + program + (isNeeded ? "-c \(ShellText.word(cluster)) " : "") + rest
        }
    }
}
