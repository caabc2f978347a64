import Common

extension ServerSession {
    /// Removes the progress that `flashback` has stored there. It is needed until the log says that everything is undone.
    func removeUndoProgress() throws(ServerTaskError) {
        let name = SurplusUndoing.progressDatabase
        if try !run("SHOW DATABASES LIKE '\(name)'").rows.isEmpty {
            try run("SET SESSION sql_log_bin = OFF")
            try run("SET GLOBAL read_only = ON")
            try run("SET GLOBAL super_read_only = OFF")
            try run("DROP DATABASE IF EXISTS \(name)")
        }
        // An earlier node may have died while `super_read_only` was off.
        try run("SET GLOBAL super_read_only = ON")
    }
}
