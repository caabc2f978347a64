import ArgumentParser
import ClusterAPI
import Common
import Foundation
import TestSupport
import Testing

@testable import ClusterSetup
@testable import Job
@testable import kingbus_ctl

/// `-c shop` leads to one cluster only.
@Suite struct ClusterNameTests {
    private let folder: TemporaryFolder
    private let environment: Environment

    /// The name leads to `production/shop`.
    init() throws {
        folder = try TemporaryFolder()
        environment = Environment(variables: ["XDG_CONFIG_HOME": folder.path("home")])
        #expect(known().add("shop", try describe("production", nodes: "kb1, kb2")) == nil)
    }

    private func known(in directory: String = ".") -> KnownClusters {
        KnownClusters(environment, installed: folder.path("etc"), workingDirectory: folder.path(directory))
    }

    /// Writes a directory `shop` as `init` does.
    @discardableResult
    private func describe(_ parent: String, nodes: String, more: String = "") throws -> ClusterAccess {
        try FileManager.default.createDirectory(atPath: folder.path("\(parent)/shop"), withIntermediateDirectories: true)
        _ = try folder.writePrivate(parent, to: "\(parent)/shop/token")
        let text = "cluster: shop\nnodes: [\(nodes)]\n"
        let path = try folder.write(text + more, to: "\(parent)/shop/shop.yaml")
        return try ClusterFile(parsing: text, path: path).access
    }

    /// Whether kingbus-ctl, and whether the other tools, accept the name in a directory.
    private func accepts(in directory: String) throws -> [Bool] {
        let options = try ConnectionOptions.parse(["-c", "shop"])
        let ofCtl = try? ClusterAccess(options, environment: environment, workingDirectory: folder.path(directory))
        return [ofCtl != nil, (try? known(in: directory).access(to: "shop")) != nil]
    }

    private var token: String { get throws { try SecretFile.read(try #require(try known().access(to: "shop").tokenFile)) } }

    @Test func `all tools refuse the name beside and inside the directory of another cluster, and accept its path`() throws {
        try describe("staging", nodes: "kb4")
        try describe("edited", nodes: "kb4", more: "retain-bytes: much\n")
        for directory in ["staging", "staging/shop", "edited"] { #expect(try accepts(in: directory) == [false, false], "\(directory)") }
        #expect(try known(in: "staging").access(to: folder.path("staging/shop")).endpoints == ["https://kb4:8707"])
    }

    @Test func `the name works beside an older copy of its directory, and beside an unrelated directory`() throws {
        try describe("copy", nodes: "kb2, kb9")
        try FileManager.default.createDirectory(atPath: folder.path("code/shop"), withIntermediateDirectories: true)
        _ = try folder.write("cluster:\n  failover: auto\n", to: "code/shop/values.yaml")
        for directory in ["production", "production/shop", "copy", "code", "."] {
            #expect(try accepts(in: directory) == [true, true], "\(directory)")
        }
    }

    @Test func `other keys get the name only after the same nodes have accepted them`() throws {
        let (staging, again) = (try describe("staging", nodes: "kb4"), try describe("again", nodes: "kb1, kb2"))
        #expect(known().add("shop", staging, hasConnected: true) != nil && known().add("shop", again) != nil)
        #expect(try token == "production")
        #expect(known().add("shop", again, hasConnected: true) == nil)
        #expect(try token == "again")
    }

    @Test func `a renewal in the cluster's own directory adds its new node`() throws {
        #expect(known().add("shop", try describe("production", nodes: "kb2, kb3")) == nil)
        #expect(try known().access(to: "shop").endpoints.contains("https://kb3:8707"))
    }

    @Test func `the name of a deleted directory is free, and that of an installed bundle is not`() throws {
        try FileManager.default.removeItem(atPath: folder.path("production"))
        #expect(known().add("shop", try describe("next", nodes: "kb4")) == nil)
        #expect(try token == "next")

        try FileManager.default.createDirectory(atPath: folder.path("etc/blog"), withIntermediateDirectories: true)
        _ = try folder.write("admin: https://kb1:8717\n", to: "etc/blog/ctl.yaml")
        #expect(known().add("blog", ClusterAccess(endpoints: ["https://kb4:8717"])) != nil)
        #expect(known().path(of: "blog") == folder.path("etc/blog/ctl.yaml"))
    }
}
