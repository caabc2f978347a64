import Common
import FoundationEssentials
import LogFormat
import MySQLWire

/// The argument, standard input and environment for one run of the ``FailoverHook``. They describe a history event, such as `closed`.
struct HookCall: Hashable, Sendable {
    /// The argument before a switchover. The other arguments are the names of history events.
    static let beforeChange = "before-change"

    var name: String
    /// The number of its event in the history; nil if the history does not have it.
    var number: UInt64?
    var epoch: UInt64
    /// One line of JSON.
    var input: String
    /// The fields of ``input``, for programs that cannot read JSON. An unknown field is empty.
    var variables: [String: String] = [:]

    /// The call for a ``HookTrial``. It is planned and names no old or new primary, so a hook that ignores its argument cannot act on it.
    static func test(in settings: ClusterSettings) -> HookCall {
        let event = HistoryEvent(.leaving, "manual test of the hook", subject: settings.failover.openPrimary?.name ?? "", cause: .request)
        return HookCall("test", for: event, in: settings)
    }

    /// `name` is the program's argument; nil for the name of the event's kind. An event that is not in the history has the number 0.
    init(_ name: String? = nil, for event: HistoryEvent, in settings: ClusterSettings) {
        let isRecorded = event.number > 0
        self.name = name ?? event.kind.rawValue
        number = isRecorded ? event.number : nil
        epoch = isRecorded ? event.epoch : settings.failover.primary?.epoch ?? 0
        // A failover with --force is requested, but not planned. Its first step is the event `closed`, and a first step has no duration.
        let isForced = settings.history.events.contains { [epoch] in $0.kind == .closed && $0.epoch == epoch && $0.duration == nil }
        var fields: [String: Field] = [
            "event": .text(self.name), "epoch": .number(epoch), "message": .text(event.message),
            "cluster": settings.name.isEmpty ? .null : .text(settings.name),
            "cause": event.cause.map { .text("\($0)") } ?? .null,
            "planned": .flag(event.cause == .request && ([.leaving, .failed].contains(event.kind) || !isForced)),
        ]
        for (key, server) in [("from", event.from), ("to", event.to), ("server", event.subject)] {
            let url = settings.failover[server].flatMap { try? MySQLURL(parsing: $0.url) }
            fields[key] = server.isEmpty ? .null : .text(server)
            fields["\(key)_address"] = url.map { .text("\(HostPort(host: $0.host, port: $0.port))") } ?? .null
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        input = String(decoding: (try? encoder.encode(fields)) ?? Data(), as: UTF8.self) + "\n"
        for (key, field) in fields { variables["KINGBUS_HOOK_\(key.uppercased())"] = field.variable }
    }

    private enum Field: Encodable {
        case text(String), number(UInt64), flag(Bool), null

        var variable: String {
            switch self {
            // A message can quote text from a server, and a program cannot be started with a zero byte in a variable.
            case .text(let value): value.onOneLine
            case .number(let value): "\(value)"
            case .flag(let value): "\(value)"
            case .null: ""
            }
        }

        func encode(to encoder: any Encoder) throws {
            var container = encoder.singleValueContainer()
            switch self {
            case .text(let value): try container.encode(value)
            case .number(let value): try container.encode(value)
            case .flag(let value): try container.encode(value)
            case .null: try container.encodeNil()
            }
        }
    }
}
