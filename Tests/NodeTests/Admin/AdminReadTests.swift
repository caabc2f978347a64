import ClusterAPI
import Hummingbird
import Testing

@Suite struct AdminReadTests {
    @Test func `the status always has all keys, with null for unknown values`() async throws {
        let reply = try await AdminFixture().ask(.get, "/v1/status")
        #expect(reply.status == 200)
        #expect(reply.headers[.contentType] == "application/json")
        #expect(reply.headers[.cacheControl] == "no-store")
        #expect(
            reply.text == """
                {"alerts":[{"code":"disk","hint":"h","message":"m","subject":"n1","variant":"consequence"}],"applied_index":41,\
                "archive":{"access_key_id":"k","alerts":[],"archived_gtid_set":null,"bytes":0,"check_age_seconds":1,"check_rate":2,\
                "deletion_denied":false,"expiry":"e","has_credentials":false,\
                "holes":[{"accepted":true,"first_index":3,"gtid_set":null,"reason":"r"}],"interval":null,"keys":0,"lag_seconds":null,\
                "lost_gtid_set":"","no_encryption":true,"nodes":[{"name":"n1","reaches_store":true,"reason":null}],\
                "oldest_time":null,"pending_bytes":null,\
                "public_keys":[],"purged_gtid_set":null,"read_time":"t","reason":null,\
                "repaired_segments":1,"retain_age":null,"retain_bytes":null,"segments":0,"state":"writing","timeline":null,"url":"file:///a",\
                "when_full":"wait"},"cluster_id":"c1","cluster_name":"shop","commit_index":42,\
                "drill":{"every_seconds":null,"failed":{"backup":"b","reason":"r","time":"t"},"held_until":null,\
                "passed":{"backup":"b","backup_gtid_set":"u:1","backup_time":null,"compared":true,"seconds":1,"time":"t"},\
                "refusal":null,"selections":[{"recoverable_from":null,"selection":"*","state":"failed","summary":"s",\
                "window_seconds":null}],"state":"failed","summary":"s"},\
                "encryption":{"active":false,"mode":"auto","remaining_bytes":4096},\
                "executed_gtid_set":"u:1-5","feature_level":1,"generation":"1799402285-3fa9c1d27b00e412",\
                "gone_replicas":[{"address":"127.0.0.1","last_seen":"2026-01-31T10:20:30Z",\
                "name":"repl@127.0.0.1","node":"n1","server_id":2,"server_uuid":"u2","user":"repl"}],\
                "leader":null,"maintenance":[],"members":[{"admin":"127.0.0.1:8707","applied_index":null,\
                "disk_free_bytes":1,"disk_stalled_seconds":null,"feature_level":null,"match_index":42,"mysql":"127.0.0.1:3307","name":"n1","peer":"127.0.0.1:7707",\
                "reachable":true,"role":"leader","silent_seconds":null,"version":"1.0","zone":"east"}],"node":"n1",\
                "proxies":[{"epoch":4,"following":true,"name":"app1:6446","silent_seconds":1}],"purged_gtid_set":"",\
                "refused":[{"address":"10.0.0.9","code":1236,"count":2,"first":"2026-01-31T10:20:30Z","host":"db7",\
                "last":"2026-01-31T10:20:40Z","node":"n2","reason":"r","server_id":7,"server_uuid":null,"user":"repl"}],\
                "regions":{"loss_seconds":0.1,"names":{"east":["db1","db2","n1","n2","n3"],"west":["db3","n4","n5","n6"]},\
                "standby":"west","voting":"east"},\
                "replicas":[{"acknowledged_gtid":null,"address":"127.0.0.1:5000","bounded":true,"id":7,"lag_seconds":0.5,"lag_transactions":0,\
                "name":"db2","node":"n1","sent_gtid":null,"server_id":2,"server_uuid":"u2","since":"2026-01-31T10:20:30Z","state":"waiting","user":"repl"}],\
                "server_id":1,"server_uuid":"u1","term":3,\
                "tls":{"optional":true,"replicas":null,"required":false,"servers":null,"shared_certificate":true,"users":["cdc"]},\
                "triage":{"causes":[{"code":"c","hint":"h","messages":["m"]}],"commits":"stopped","consequences":["d"],\
                "symptom":{"code":"s","hint":"h","message":"m","subject":"db1","variant":"expired"}},\
                "upstream":{"errant_gtid_set":"","host":"db1","lag_bytes":0,"lag_seconds":0,\
                "listens":true,"missing_gtid_set":"","port":3306,"reason":null,"semi_sync":true,"server_id":3,"server_uuid":"u3",\
                "state":"running"},"version":"1.0","warnings":["w"]}

                """)
        #expect(try reply.decoded(as: StatusAnswer.self) == AdminSamples.status)
    }

    @Test func `each part of the status has its own path`() async throws {
        let fixture = AdminFixture()
        #expect(try await fixture.ask(.get, "/v1/upstream").decoded(as: UpstreamAnswer.self) == AdminSamples.upstream)
        #expect(try await fixture.ask(.get, "/v1/members").decoded(as: MembersAnswer.self).members == AdminSamples.status.members)
        #expect(try await fixture.ask(.get, "/v1/replicas").decoded(as: ReplicasAnswer.self).replicas == AdminSamples.status.replicas)
        #expect(
            try await fixture.ask(.get, "/v1/upstream").text == """
                {"has_password":true,"reason":null,"started":true,"state":"running","urls":["mysql://repl@db1:3306"],"version":3}

                """)
        #expect(
            try await fixture.ask(.get, "/v1/segments").text == """
                [{"began_at":"2026-01-31T10:20:30Z","bytes":4096,"first_index":1,"gtid_set_added":"","gtid_set_before":"","path":"segments/00000000000000000001.binlog"}]

                """)
    }

    @Test func `the brief list of segments is asked for with true`() async throws {
        let fixture = AdminFixture()
        #expect(try await fixture.ask(.get, API.briefSegments.path).text == "[]\n")
        #expect(try await fixture.ask(.get, "/v1/segments?brief=maybe").status == 400)
    }

    @Test func `samples are asked for after a time, which must be a number`() async throws {
        let fixture = AdminFixture()
        #expect(try await fixture.ask(.get, "/v1/samples?after=7").decoded(as: SamplesAnswer.self).samples.map(\.time) == [8])
        for text in ["-1", "1.5", "now"] { #expect(try await fixture.ask(.get, "/v1/samples?after=\(text)").status == 400) }
    }

    @Test func `metrics are text, grouped by name`() async throws {
        let reply = try await AdminFixture().ask(.get, "/metrics")
        #expect(reply.headers[.contentType] == "text/plain; version=0.0.4; charset=utf-8")
        #expect(
            reply.text == """
                # HELP kingbus_commit_index Index of the last committed entry.
                # TYPE kingbus_commit_index gauge
                kingbus_commit_index 42
                # HELP kingbus_sent_bytes_total Bytes sent.
                # TYPE kingbus_sent_bytes_total counter
                kingbus_sent_bytes_total{replica="a\\"b"} 7

                """)
    }

    @Test func `a node that is not ready is healthy, and says why it is not ready`() async throws {
        let fixture = AdminFixture()
        #expect(try await fixture.ask(.get, "/readyz").text == "ok\n")
        fixture.becomeUnready("the log is being recovered")
        #expect(try await fixture.ask(.get, "/readyz").failure == "503 not_ready: the log is being recovered")
        let health = try await fixture.ask(.get, "/healthz")
        #expect(health.status == 200)
        #expect(health.text == "ok\n")
    }

    @Test func `HEAD gets the same answer as GET, without a body`() async throws {
        let reply = try await AdminFixture().ask(.head, "/v1/status")
        #expect(reply.status == 200)
        #expect(reply.text.isEmpty)
    }

    @Test func `an unknown path is 404 and a wrong method 405, both in JSON`() async throws {
        let fixture = AdminFixture()
        for path in ["/v1", "/v1/statu", "/v1/status/x", "/v2/status", "/%2e%2e/etc/passwd"] {
            let reply = try await fixture.ask(.get, path)
            #expect(reply.failure == "404 not_found: no such path", "\(path)")
        }
        let reply = try await fixture.ask(.delete, "/v1/upstream")
        #expect(reply.failure == "405 method_not_allowed: this path supports only GET, PUT, HEAD")
        #expect(reply.headers[.allow] == "GET, PUT, HEAD")
        #expect(try await fixture.ask(.get, "/v1/upstream/start").failure == "405 method_not_allowed: this path supports only POST")
        #expect(try await fixture.ask(.post, "/metrics").failure == "405 method_not_allowed: this path supports only GET, HEAD")
    }
}
