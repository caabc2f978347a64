extension YearSite: JudgedSite {
    var clientSpace: NetworkNamespace? { network.outside.space }
    var ledgers: [String] { YearShop.ledgers }

    func address(of name: String) -> String { server(named: name).map { address(of: $0).host } ?? network.outside.address }

    func currentPrimary() async throws -> String? { try await report().primary.server }

    /// A digest of each table, and the prepared XA transactions. CHECKSUM TABLE would also see how a JSON value is stored.
    func contents(of server: MySQLServer) async throws -> [String: String] {
        let present = try await run(
            "SELECT CONCAT(table_schema, '.', table_name), MAX(column_name = 'note') FROM information_schema.columns "
                + "WHERE table_schema IN ('shop', 'diary', 'crm') GROUP BY 1", on: server)
        // An accident drops tables, or the column `note`.
        let digests = present.compactMap { row in
            YearShop.tables[row[0]].map { columns in
                let columns = row[1] == "1" ? columns : columns.replacing("HEX(note)", with: "0")
                return "SELECT '\(row[0])', CONCAT(COUNT(*), ' ', IFNULL(SUM(CRC32(CONCAT_WS(' ', \(columns)))), 0)) FROM \(row[0])"
            }
        }
        let rows = try await run((digests + ["XA RECOVER"]).joined(separator: "; "), on: server, within: .seconds(10))
        let (tables, prepared) = (rows.prefix(digests.count), rows.dropFirst(digests.count).map { "\($0)" })
        return Dictionary(uniqueKeysWithValues: tables.map { ($0[0], $0[1]) } + [("XA transactions", "\(prepared.sorted())")])
    }
}
