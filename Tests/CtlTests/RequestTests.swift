import ArgumentParser
import ClusterAPI
import Testing

@testable import ClusterSetup
@testable import kingbus_ctl

/// Requests as nodes get them. A node refuses keys that it does not know, so optional ones must be left out.
@Suite struct RequestTests {
    private func json(_ body: some RequestParameters) throws -> String { String(decoding: try JSON.encode(body), as: UTF8.self) }

    @Test("optional values are left out of a request")
    func optional() throws {
        #expect(try json(NoParameters()) == "{}")
        #expect(try json(LeaderTransfer(to: "n2")) == #"{"to":"n2"}"#)
        #expect(try json(LeaderTransfer()) == "{}")
        #expect(try json(MemberAddition(name: "n4", peer: "kb4:7707")) == #"{"name":"n4","peer":"kb4:7707"}"#)
        #expect(try json(ConsumerAddition(name: "cdc")) == #"{"name":"cdc"}"#)
        #expect(
            try json(ConsumerAddition(name: "cdc", holdBytes: ByteAmount(count: 5), expandCompressed: true))
                == #"{"expand_compressed":true,"hold_bytes":5,"name":"cdc"}"#)
        #expect(try json(UserAddition(name: "r", password: "p")) == #"{"name":"r","password":"p"}"#)
        #expect(try json(PasswordChange(name: "r", password: "p")) == #"{"name":"r","password":"p"}"#)
        #expect(
            try json(PasswordChange(name: "r", password: "p", keepOld: AgeAmount(seconds: 60)))
                == #"{"keep_old":60,"name":"r","password":"p"}"#)
        #expect(try json(UpstreamSkip(gtidSet: "s", force: false)) == #"{"force":false,"gtid_set":"s"}"#)
        #expect(try json(UpstreamChange(urls: ["mysql://r@a"], version: 3)) == #"{"urls":["mysql:\/\/r@a"],"version":3}"#)
        #expect(try json(UpstreamSwitch(url: "a", version: 3)) == #"{"url":"a","version":3}"#)
        #expect(try json(UpstreamChange(urls: [], password: "p", force: true)) == #"{"force":true,"password":"p","urls":[]}"#)
    }

    @Test("a purge names its goal, and always whether it is a dry run")
    func purge() throws {
        #expect(try json(PurgeRequest(keepAge: AgeAmount(seconds: 7), dryRun: false)) == #"{"dry_run":false,"keep_age":7}"#)
        #expect(try json(PurgeRequest(toGTIDSet: "s", dryRun: true)) == #"{"dry_run":true,"to_gtid_set":"s"}"#)
    }

    @Test("a limit that is not given is left out, and 'none' is sent as null")
    func retention() throws {
        let command = try RetentionCommand.Set.parse(["--retain-bytes", "none", "--retain-age", "2h"])
        let change = RetentionChange(retainBytes: command.retainBytes, retainAge: command.retainAge)
        #expect(try json(change) == #"{"retain_age":7200,"retain_bytes":null}"#)
        #expect(change.purges == [PurgeRequest(keepAge: AgeAmount(seconds: 7200), dryRun: true)])
        #expect(try json(RetentionChange(retainBytes: .at(ByteAmount(count: 5)))) == #"{"retain_bytes":5}"#)
        #expect(throws: (any Error).self) { try RetentionCommand.Set.parse([]) }
        #expect(throws: (any Error).self) { try RetentionCommand.Set.parse(["--retain-bytes", "no"]) }
    }
}
