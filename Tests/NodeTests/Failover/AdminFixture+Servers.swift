import ClusterAPI
import Hummingbird
import LogFormat

@testable import NodeAdmin

/// The registered servers of the made-up node: db1 is the primary, and every other one a replica that is 5 seconds behind.
extension AdminFixture: ServersBackend, ErrantBackend, BalancersBackend, FailoverBackend, HandoverBackend, RoutingBackend, AccessBackend {
    func setEncryption(_ change: EncryptionChange) -> EncryptionAnswer { EncryptionAnswer(.init(), remainingBytes: 0) }
    func setTLS(_ change: TLSChange) -> TLSAnswer { TLSAnswer(.init(), sharedCertificate: false) }
    func comparePassword(_ question: PasswordQuestion) -> PasswordAnswer { PasswordAnswer(age: .new) }
    func changeServerPassword(_ change: ServerPasswordChange) -> RotationAnswer { RotationAnswer(accounts: [], behind: []) }
    func changeReplicaPassword() -> RotationAnswer { RotationAnswer(accounts: [], behind: []) }
    func setProxyAccount(_ change: ProxyAccountChange) -> ProxyAccountAnswer { ProxyAccountAnswer() }
    func prepareServer(_ name: String, _ preparation: ServerPreparation) -> HandoverAnswer { HandoverAnswer() }
    func giveBack(_ name: String, _ leaving: ServerLeaving) -> HandoverAnswer { HandoverAnswer() }
    func serversAnswer() -> ServersAnswer { AdminSamples.servers }

    func addServer(_ addition: ServerAddition) -> ServersAnswer {
        note("add \(addition.name) at \(addition.url) with \(addition.password ?? "the old password"), \(addition.priority?.value ?? 100)")
        return AdminSamples.servers
    }

    func removeServer(_ name: String) throws(AdminError) -> ServersAnswer {
        guard name != "db1" else { throw AdminError(.conflict, code: .isPrimary, message: "'db1' is the primary") }
        note("remove \(name)")
        return AdminSamples.servers
    }

    func rejoinServer(_ name: String, _ acceptance: ServerAcceptance) -> ServersAnswer {
        note("rejoin \(name)" + (acceptance.rowFindings.map { " with \($0.joined())" } ?? ""))
        return AdminSamples.servers
    }

    func trimServer(_ name: String, _ content: BinlogContent) -> TrimAnswer {
        note("trim \(name) to \(content.gtidSet) after \(content.earlierGTIDSet)")
        return TrimAnswer(gtidSet: content.gtidSet)
    }

    func errantAnswer(of name: String) -> ErrantAnswer {
        let transaction = ErrantTransaction(gtid: "u2:1", time: "2026-01-31T10:20:30Z", changesData: true, summary: "rows of d.t")
        return ErrantAnswer(gtidSet: "u2:1-2", changingGTIDSet: "u2:1", unreadGTIDSet: "u2:2", transactions: [transaction])
    }

    func coverErrant(of name: String, _ request: CoverRequest) -> CoverAnswer {
        note("cover \(request.gtidSet ?? "all") of \(name)\(request.force == true ? " by force" : "")")
        return CoverAnswer(coveredGTIDSet: "u2:1", remainingGTIDSet: "")
    }

    func adoptServer(_ name: String) -> FailoverAnswer {
        note("adopt \(name)")
        return FailoverAnswer(epoch: 4)
    }

    func reasonNotToWrite(to name: String) -> String? { name == "db1" ? nil : "it is not the primary" }

    func reasonNotToRead(from name: String, maxLag: UInt64?, in region: String?) -> String? { maxLag ?? 5 < 5 ? "it is 5 s behind" : nil }

    func primaryAnswer(after epoch: UInt64?) -> PrimaryAnswer {
        var answer = AdminSamples.primary
        if let epoch { answer.epoch = epoch + 1 }
        return answer
    }

    func routingAnswer(to query: RoutingQuery) -> RoutingAnswer {
        let sender = query.sender.map { "\($0.name) \($0.run) \($0.sequence)\($0.isStopping ? " stopping" : "")" }
        var answer = RoutingAnswer(primary: AdminSamples.primary, index: query.index)
        answer.tag = "\(query.after ?? "-") \(query.epoch) \(sender ?? "-")"
        (answer.generation, answer.replaced, answer.recovering, answer.password) = ("1-1.", false, false, "p")
        answer.servers = [RoutedServer(name: "db1", address: "db1:3306", serverUUID: "u1")]
        answer.servers?[0].issuer = "any:AQID"
        (answer.standbyRegion, answer.standbyReplicas) = ("west", [])
        return answer
    }

    func changePrimary(_ request: FailoverRequest) -> FailoverAnswer {
        note("fail over to \(request.to ?? "any")\(request.force == true ? " by force" : "")")
        return FailoverAnswer(epoch: request.epoch?.value ?? 4)
    }

    func setFailover(_ change: FailoverChange) -> ServersAnswer {
        note("automatic: \(change.automatic)")
        return AdminSamples.servers
    }
}
