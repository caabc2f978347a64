import ClusterAPI
import Common
import Glibc
import LogFormat
import MySQLWire
import Terminal

/// The part of the plan for TLS, users and passwords.
extension ApplyPlan {
    mutating func planTLS(_ servers: ServersAnswer) throws(ToolError) {
        guard let final = file.tls, case let present = status.tlsSettings, final != present else { return }
        let wanted = beginsToRequireTLS ? TLSSettings(servers: final.servers, replicas: final.ofReplicas) : final
        guard status.hasRotation else {
            throw ToolError(
                .failure, "the key tls needs release \(FeatureLevel.seven.release) or newer on all nodes",
                hint: "upgrade them one at a time",
                apiCode: .membersTooOld)
        }
        for path in [wanted.servers, wanted.replicas].compactMap({ $0?.authority })
        where (try? TextFile.read(path))?.contains("\0-") == true {
            warnOnce(
                "\(path) has a NUL byte, as at the end of MySQL's own ca.pem; it hides the next certificate, so remove it: tr -d '\\0'")
        }
        func change(_ links: String, _ old: LinkTLS?, _ new: LinkTLS?) -> String? {
            guard old != new else { return nil }
            let isWeaker = (new ?? LinkTLS()).isWeaker(than: old ?? LinkTLS())
            return
                "\(isWeaker ? "WEAKEN the links" : "links") \(links): \(new?.options ?? "no rule") instead of \(old?.options ?? "no rule")"
        }
        // Without a rule, the replicas on the nodes' machines check the nodes' names.
        let checking = servers.servers.filter { $0.replicationTLS?.hasPrefix("verify-identity") == true }.map(\.name)
        let losesNames = present.replicas?.isVerified != true && wanted.replicas?.mode == .verifyCA && !checking.isEmpty
        let changes = [
            change("to the servers", present.servers, wanted.servers), change("from the servers", present.replicas, wanted.replicas),
            losesNames ? "WEAKEN the links from \(checking.joined(separator: ", ")): they may stop checking the names of the nodes" : nil,
            wanted.isRequired == present.isRequired ? nil : "WEAKEN the nodes: accept readers without TLS",
        ]
        changesChannels = changesChannels || beginsToRequireTLS || wanted.ofReplicas != nil && wanted.ofReplicas != present.ofReplicas
        add(changes.compactMap { $0.map { "tls: \($0)" } }) { [client] () throws(ToolError) in
            try await client.request(API.setTLS, TLSChange(wanted))
        }
    }

    private var beginsToRequireTLS: Bool { tls.isRequired && !status.tlsSettings.isRequired }

    /// This step comes after the replicas have TLS.
    mutating func planReaders() {
        guard beginsToRequireTLS else { return }
        add(["tls: refuse readers without TLS, and end their connections"]) { [client, tls] () throws(ToolError) in
            try await client.request(API.setTLS, TLSChange(tls))
        }
    }

    mutating func planUsers() async throws(ToolError) {
        guard let wanted = file.users else { return }
        let (present, client) = (try await client.call(API.users).users, client)
        for user in wanted {
            let (name, known) = (user.name, present.first { $0.name == user.name })
            guard known != nil || user.passwordFile != nil else {
                throw ToolError(.usage, "the user \(name) is new, and needs a password-file")
            }
            let password = try await password(in: user.passwordFile, of: name, at: nil, isNeeded: known == nil)
            if known == nil {
                guard let password else {
                    addUnchecked(["user \(name): add it"])
                    continue
                }
                add(["user \(name): add it"]) { () throws(ToolError) in
                    try await client.request(API.addUser, UserAddition(name: name, password: password.text))
                }
            } else if let password, try await isNew(password, of: name) {
                add(["user \(name): set another password; the present one stops working"]) { () throws(ToolError) in
                    try await client.request(API.changePassword, PasswordChange(name: name, password: password.text))
                }
            }
            add(user.definitions == known?.definitions ?? false ? [] : ["user \(name): definitions \(user.definitions ? "on" : "off")"]) {
                () throws(ToolError) in
                try await client.request(API.setDefinitions(name), DefinitionsChange(enabled: user.definitions))
            }
        }
        for user in present where !wanted.contains(where: { $0.name == user.name }) {
            planRemoval(of: "user \(user.name)") { () throws(ToolError) in try await client.request(API.removeUser(user.name)) }
        }
    }

    /// A password of a file.
    struct Password {
        var text: String
        /// Nil if the cluster has an older release.
        var age: PasswordAnswer.Age?
    }

    /// - Parameters:
    ///   - server: nil for a user of the nodes.
    ///   - isNeeded: whether the cluster has no password that could stay.
    /// - Returns: nil if the cluster keeps the one that it has, or if a dry run cannot know.
    /// - Throws: if it is needed, and is missing or a former one.
    mutating func password(in path: String?, of user: String, at server: String?, isNeeded: Bool) async throws(ToolError) -> Password? {
        guard let path, mayChange else { return nil }
        guard access(path, F_OK) == 0 || isNeeded && !isDryRun else {
            warnOnce("\(path) is missing, so that password is not compared")
            return nil
        }
        let text = try SecretFile.read(path)
        guard status.hasRotation else { return Password(text: text) }
        let age = try await client.call(API.comparePassword, PasswordQuestion(user: user, server: server, password: text)).age
        guard age == .former else { return Password(text: text, age: age) }
        let problem = "\(path) has a password that the cluster has replaced or removed"
        guard !isNeeded else {
            throw ToolError(
                .failure, "\(server ?? "user \(user)"): \(problem)", hint: "write the present one, or a new one, into that file")
        }
        warnOnce("\(problem), so it is not set; get the present one from the person who has changed it")
        return nil
    }

    /// Whether a user that exists has another password.
    private func isNew(_ password: Password, of user: String) async throws(ToolError) -> Bool {
        if let age = password.age { return age == .new }
        // For a user that exists, this request only compares the password.
        do throws(ToolError) { try await client.request(API.addUser, UserAddition(name: user, password: password.text)) } catch {
            guard error.has(.userExists) else { throw error }
            return true
        }
        return false
    }
}

extension ServersAnswer {
    /// The links on which somebody could pose as the other side, as a sentence; nil if there are none.
    func unverifiedLinks(_ tls: TLSSettings) -> String? {
        let unchecked = servers.filter { $0.url.flatMap(LinkTLS.init(ofURL:))?.isVerified == false }.map(\.name)
        let trusting = servers.filter { $0.replicationTLS?.hasPrefix("verify") == false }.map(\.name)
        let links = [
            unchecked.isEmpty ? nil : "Kingbus does not check the certificate of \(unchecked.joined(separator: ", "))",
            trusting.isEmpty ? nil : "the nodes' certificates are not checked by \(trusting.joined(separator: ", "))",
            tls.isRequired ? nil : "readers may connect without TLS",
        ].compactMap(\.self)
        return links.isEmpty ? nil : links.joined(separator: "; ") + ". The key tls of the file changes that"
    }
}
