import TestSupport

/// A database with random tables, and random changes to it: the same for the same seed.
struct RandomCase {
    let seed: UInt64
    let server: TestedServer
    let hazards: Set<RandomHazard>
    /// How the changes are undone after binlog output has undone and redone them.
    let way: RandomTally.Way
    private let schema: RandomSchema
    private let fill: [String]
    private let workload: RandomWorkload
    private let settings: [String]
    private let hasInvisibleKeys: Bool

    /// Whether MySQL logs that tables have foreign keys, but not what these do. The keys of such a case are all RESTRICT.
    var hasKeysUnknownToBinlog: Bool { server.release?.logsCascades == false && schema.tables.contains(where: \.hasForeignKey) }

    var database: String { "Fb-\(seed)" }

    /// - Parameter data: a file with an integer on each line.
    init(seed: UInt64, on server: TestedServer, data: String) {
        var random = SeededGenerator(seed: seed, on: server)
        self.seed = seed
        self.server = server
        schema = RandomSchema(on: server, &random)
        fill = RandomWorkload.fill(schema, &random)
        workload = RandomWorkload(schema, on: server, data: data, &random)
        hasInvisibleKeys = server.isMySQL8 && schema.canHaveInvisibleKeys && random.chance(15)
        let hasNames = random.chance(75) && !server.isMySQL57
        settings = Self.globalSettings(hasNames: hasNames, on: server, &random)
        way = random.chance(hasNames ? 40 : 10) ? .sql : random.pick([.sqlWithSchema, .apply])
        hazards = schema.hazards.union(workload.hazards).union(hasNames ? [] : [.names])
    }

    private static func globalSettings(hasNames: Bool, on server: TestedServer, _ random: inout SeededGenerator) -> [String] {
        let short = server == .mariadb ? random.pick(["NO_LOG", "MINIMAL"]) : "MINIMAL"
        var settings = ["binlog_checksum=\(random.chance(90) ? "CRC32" : "NONE")", "time_zone='\(random.pick(RandomZone.all))'"]
        if !server.isMySQL57 { settings.append("binlog_row_metadata=\(hasNames ? "FULL" : short)") }
        if server.isMySQL8 { settings.append("show_gipk_in_create_table_and_information_schema=\(random.pick(["ON", "OFF"]))") }
        if server == .mariadb {
            settings.append("log_bin_compress=\(random.chance(30) ? "ON" : "OFF")")
            settings.append("log_bin_compress_min_len=\(random.pick([10, 100]))")
        }
        return settings.map { "SET GLOBAL \($0);" }
    }

    /// The line before each part of the client's output.
    enum Part: String, CaseIterable {
        case tables = "== tables", before = "== before", file = "== file", after = "== after", end = "== end"
    }

    private static func mark(_ part: Part) -> String { "SELECT '\(part.rawValue)';" }

    /// Makes the database, changes it, and shows it before and after; a new binlog file holds the changes alone.
    var script: String {
        let automatic = server.isMySQL ? ["SET gtid_next=AUTOMATIC;"] : []
        var lines = creation + [Self.mark(.tables), "SHOW TABLES;", Self.mark(.before), dump] + settings
        lines += ["FLUSH BINARY LOGS;", Self.mark(.file), server.showBinlogStatus] + workload.statements + automatic
        lines += ["FLUSH BINARY LOGS;", Self.mark(.after), dump, Self.mark(.end)]
        return lines.joined(separator: "\n")
    }

    private var creation: [String] {
        let name = database.quotedName
        var lines = [
            "SET NAMES utf8mb4;", "SET sql_mode='NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone='+00:00';",
            "CREATE DATABASE \(name);", "USE \(name);", RandomSchema.logDefinition,
        ]
        if hasInvisibleKeys { lines.append("SET sql_generate_invisible_primary_key=ON;") }
        return lines + schema.tables.map(\.definition) + schema.triggers + fill
    }

    /// How many tables there are, if the server took the definitions of all.
    var tableCount: Int { schema.tables.count + 1 }

    /// Shows all rows of the database, whatever the session's settings are.
    var dump: String {
        let head = ["\\C utf8mb4", "SET NAMES utf8mb4;", "SET sql_mode='', time_zone='+00:00';", "USE \(database.quotedName);"]
        let sums = "CHECKSUM TABLE \((schema.summed(on: server) + [RandomSchema.log]).map(\.quotedName).joined(separator: ", "));"
        let log = "SELECT CONCAT_WS(',', 'lg', id, HEX(m)) FROM \(RandomSchema.log);"
        return (head + [sums] + schema.tables.map(\.dump) + [log]).joined(separator: "\n")
    }

    var drop: String { "DROP DATABASE IF EXISTS \(database.quotedName);" }
}
