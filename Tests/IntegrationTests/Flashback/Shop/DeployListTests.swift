import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Bad deploys in the list of a repair", .serialized) struct DeployList {
        private static let marks: [Shop.Accident: String] = [
            .emptiedPhones: "phone → NULL", .centsAsPrices: "price × 100", .shortenedNames: "customers: name",
            .cancelledOrders: "'cancelled'",
            .purgedCustomers: "DELETE shop.customers",
        ]

        @Test("the damage is among the first three lines, beside a heartbeat, a job queue and cron")
        func ranks() async throws {
            let server = try await TestedServer.mysql(.default).start()
            try await server.run("SET NAMES utf8mb4; CREATE DATABASE shop; USE shop; \(Shop.schema);")
            let (count, transactionCount) = (isLongRun ? 20 : Shop.Accident.deploys.count, 5000)
            var misses: [String] = []
            for seed in 1...count {
                var shop = Shop(SeededGenerator(seed: UInt64(seed)))
                let accident = Shop.Accident.deploys[(seed - 1) % Shop.Accident.deploys.count]
                // A release runs for a tenth of the time or longer, and may be taken back.
                let start = transactionCount * (5 + shop.random.below(80)) / 100
                let end = start + transactionCount * (10 + shop.random.below(90)) / 100
                var transactions: [Shop.Transaction] = []
                var rightCount = 0
                while rightCount < transactionCount {
                    shop.deploy = (start..<end).contains(rightCount) ? accident : nil
                    transactions.append(shop.next())
                    guard transactions.last?.isWrong == false else { continue }
                    rightCount += 1
                    if rightCount % (transactionCount / 5) == 7 { transactions += shop.cron() }
                }
                let reset = MySQLRelease.default.spelling(of: "RESET BINARY LOGS AND GTIDS")
                try await server.run("SET NAMES utf8mb4; USE shop; \(Shop.filling); \(reset); \(Shop.script(transactions))")
                let list = try await Command.flashback(["--repair", server.url, "--since", "-1h", "--ignore-cascades", "--yes"])
                let first = list.text.split(separator: "\n").dropFirst().prefix(3)
                #expect(list.status == .code(64), "\(list.errors)")
                if !first.contains(where: { $0.contains(Self.marks[accident] ?? "") }) {
                    misses.append("\(seed), \(accident):\n\(list.text)")
                }
            }
            print("DeployList: the damage is among the first three lines in \(count - misses.count) of \(count) cases")
            #expect(misses.count <= count / 10, "\(misses.joined())")
        }
    }
}
