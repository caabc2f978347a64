import ArgumentParser
import ClusterAPI
import Common
import Job

struct ConsumersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "consumers",
        abstract: "Manage consumers: binlog clients for which the cluster retains the log while they are disconnected.",
        discussion: """
            A consumer is identified by the user name with which it logs in to the nodes' MySQL port. The cluster assumes that a consumer \
            has received everything that was sent to it.

            EXAMPLES
              kingbus-ctl consumers add cdc --hold-bytes 50GiB
              kingbus-ctl consumers list
            """,
        subcommands: [List.self, Add.self, Remove.self]
    )

    struct List: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the consumers, their backlog, and how much log is retained for each.",
            discussion: """
                UNSENT is known only while a consumer is connected. RETAINED is the size of the log starting at the first segment that \
                the consumer needs. It always includes the newest segment, even if the consumer has read all of it.
                """
        )

        @OptionGroup var connection: ConnectionOptions

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.consumers)
            try print(answer) { () throws(ToolError) in try answer.decoded().text }
            return .success
        }
    }

    struct Add: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Add a consumer or change its limit.",
            discussion: """
                From now on, the cluster retains the log that the consumer has not read yet, up to --hold-bytes beyond the normal \
                retention. If the consumer falls further behind, the log is purged even though the consumer still needs it, and \
                kingbus-ctl status reports this. The command prompts for confirmation if it lowers the limit below the consumer's backlog.

                EXAMPLES
                  kingbus-ctl consumers add cdc
                  kingbus-ctl consumers add cdc --hold-bytes 50GiB
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Argument(help: "The user that the consumer logs in as.")
        var name: String

        @Option(
            help: ArgumentHelp("Maximum amount of log to retain for the consumer, such as 50GiB (default: 10GiB).", valueName: "bytes"),
            transform: ByteAmount.init(typed:))
        var holdBytes: ByteAmount?

        @Flag(
            help: """
                Send transactions compressed by binlog_transaction_compression to the consumer as uncompressed events. Takes effect on the \
                consumer's next connection.
                """)
        var expandCompressed = false

        /// What the user must confirm; nil if the new limit still covers the backlog of the consumer.
        ///
        /// - Parameter newestBytes: the size of the newest segment, which is never purged.
        func risk(for consumer: ConsumerStatus, newestBytes: UInt64) -> String? {
            guard let limit = holdBytes?.count, limit < consumer.holdBytes, consumer.behindBytes > max(limit, newestBytes) else {
                return nil
            }
            return
                "Lowers the limit of the consumer \(name.onOneLine) below the \(ByteAmount.text(consumer.behindBytes)) of log that it needs"
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            if let warning = holdBytes?.warning(asLimit: "--hold-bytes") { warn(warning) }
            var change: String? = confirmation.dryRun ? "Retains the log for the consumer \(name.onOneLine)" : nil
            if holdBytes != nil, let present = try await client.call(API.consumers).consumers.first(where: { $0.name == name }) {
                change = risk(for: present, newestBytes: try await client.call(API.briefSegments).last?.bytes ?? 0) ?? change
            }
            if let change, try !connection.dialogue(with: confirmation).allows(change) { return .success }
            let addition = ConsumerAddition(name: name, holdBytes: holdBytes, expandCompressed: expandCompressed ? true : nil)
            let answer = try await client.request(API.addConsumer, addition)
            try print(answer) { () throws(ToolError) in
                let consumer = try answer.decoded().consumers.first { $0.name == self.name }
                let name = name.onOneLine
                let advice = "there is no user '\(name)' yet; the consumer needs one: kingbus-ctl users add \(ShellText.word(name))\n"
                return "up to \(consumer.map { ByteAmount.text($0.holdBytes) } ?? Wording.absent) of log will be retained for \(name)\n"
                    + (consumer?.isUser == false ? advice : "")
            }
            return .success
        }
    }

    struct Remove: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove a consumer and stop retaining the log for it.",
            discussion: """
                If the consumer is lagging, the command prompts for confirmation, because the log that it still needs may then be purged.

                EXAMPLES
                  kingbus-ctl consumers remove cdc --yes
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Argument(help: "The consumer.", completion: .custom(NameCompletion.consumers))
        var name: String

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let consumers = try await client.call(API.consumers).consumers
            guard let consumer = consumers.first(where: { $0.name == name }) else {
                throw ToolError(
                    .failure, "there is no consumer '\(name)'",
                    hint: consumers.isEmpty ? nil : "the consumers are \(consumers.map(\.name).joined(separator: ", "))")
            }
            let last = try await client.call(API.briefSegments).last?.bytes ?? 0
            if confirmation.dryRun || consumer.behindBytes > last {
                let change = "Removes the consumer \(name.onOneLine), for which \(ByteAmount.text(consumer.behindBytes)) of log is retained"
                guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            }
            let answer = try await client.request(API.removeConsumer(name))
            try print(answer) { "consumer \(name.onOneLine) removed\n" }
            return .success
        }
    }
}

extension ConsumersAnswer {
    var text: String {
        guard !consumers.isEmpty else { return "there are no consumers; add one with: kingbus-ctl consumers add NAME\n" }
        var table = Table(["CONSUMER", "STATE", "CONNECTED", "UNSENT", "RETAINED", "HOLDS UP TO", "EXPAND COMPRESSED"])
        for consumer in consumers {
            table.add([
                consumer.name, consumer.state == .purged ? "purged: the log that it needs is gone" : "\(consumer.state)",
                consumer.connected ? "yes" : consumer.isUser == false ? "no: there is no such user" : "no",
                Wording.transactions(consumer.lagTransactions), ByteAmount.text(consumer.behindBytes), ByteAmount.text(consumer.holdBytes),
                consumer.expandCompressed ? "yes" : "no",
            ])
        }
        return table.text
    }
}
