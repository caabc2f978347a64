import Archive
import ArgumentParser
import ClusterAPI
import Common
import ObjectStore

extension ArchiveCommand {
    struct Set: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Begins an archive, or changes its settings.",
            discussion: """
                The leader first writes, lists, reads and deletes test objects; a paused cluster only reads. It then uploads the whole \
                log, and from then on new transactions after each interval. The nodes purge only what is archived. Settings that you leave \
                out stay as they are. After archive off, the same URL continues the archive if the nodes still have all later segments.

                A folder must be the same mount on all nodes. For S3 the URL can have the parameters region, endpoint, style, ca, profile, \
                auth and storage-class. Without --credentials-file, each node uses the credentials of its own environment.

                Keep your own copy of the key file. Without it, the archive cannot be read after all nodes are lost.

                EXAMPLES
                  kingbus-ctl archive set 's3://binlogs/shop?region=eu-west-1' --credentials-file aws.credentials --key-file archive.key
                  kingbus-ctl archive set file:///mnt/archive
                  kingbus-ctl archive set --retain-age 730d --when-full purge
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Argument(help: ArgumentHelp("The archive: s3://BUCKET/PREFIX or file:///FOLDER.", valueName: "url"))
        var url: String?

        @Option(
            help: ArgumentHelp(
                "A file in the format of ~/.aws/credentials. The cluster stores the access key, encrypted.", valueName: "file"),
            completion: .file())
        var credentialsFile: String?

        @Flag(help: "Remove the stored credentials. Each node then uses those of its own environment.")
        var noCredentials = false

        @Option(
            help: ArgumentHelp("A file of age-keygen. Its first key encrypts new objects; earlier keys are kept.", valueName: "file"),
            completion: .file())
        var keyFile: String?

        @Option(help: ArgumentHelp("A file of age-keygen with earlier keys, which only decrypt.", valueName: "file"), completion: .file())
        var oldKeyFile: String?

        @Option(help: ArgumentHelp("Forget an earlier key, even if objects need it. Asks first.", valueName: "public-key"))
        var forgetKey: String?

        @Option(
            help: ArgumentHelp("Upload new transactions this often. (default: 5s)", valueName: "time"), transform: AgeAmount.init(typed:))
        var interval: AgeAmount?

        @Option(
            help: ArgumentHelp("Delete the oldest segments while the archive is larger than this, as 2TiB; or none.", valueName: "bytes"),
            transform: { try Limit(typed: $0, amount: ByteAmount.init(typed:)) })
        var retainBytes: Limit<ByteAmount>?

        @Option(
            help: ArgumentHelp("Delete from the archive what arrived longer ago than this, as 730d or 2y; or none.", valueName: "time"),
            transform: TypedAge.init)
        var retainAge: TypedAge?

        struct TypedAge {
            let limit: Limit<AgeAmount>
            /// Whether it is written like `6m`, which a person may take for months.
            let mayMeanMonths: Bool

            init(_ text: String) throws {
                limit = try Limit(typed: text, amount: AgeAmount.init(typed:))
                mayMeanMonths = text.wholeMatch(of: /\s*[0-9]+\s*m\s*/) != nil
            }
        }

        @Option(
            help: ArgumentHelp(
                "Read this much of the archive each second to check all its bytes; 0 for never. (default: 2MiB)", valueName: "bytes"),
            transform: ByteAmount.init(typed:))
        var checkRate: ByteAmount?

        enum WhenFull: String, CaseIterable, ExpressibleByArgument { case wait, purge }

        @Option(
            help: ArgumentHelp(
                "If the store fails until a node's disk is nearly full: keep everything, or purge what exceeds the nodes' retention and accept a gap. (default: wait)",
                valueName: "action"))
        var whenFull: WhenFull?

        @Flag(help: "Begin again from the nodes' log, although replicas then no longer get what only the former archive has.")
        var new = false

        @Flag(help: "Allow an endpoint on another machine without TLS.")
        var insecure = false

        func validate() throws {
            guard credentialsFile == nil || !noCredentials else {
                throw ValidationError("Give either --credentials-file or --no-credentials")
            }
            do throws(StoreError) { _ = try url.map(StoreURL.init(parsing:)) } catch { throw ValidationError(error.message) }
        }

        func run(_ client: AdminClient) async throws(ClusterError) -> CtlOutcome {
            if let warning = retainBytes?.amount?.warning(asLimit: "--retain-bytes") { warn(warning) }
            let change = try await change(client)
            guard try await isAllowed(change, client) else { return .success }
            return try printArchive(try await perform(change, client))
        }

        /// The request, with the contents of the files.
        func change(_ client: AdminClient) async throws(ClusterError) -> ArchiveChange {
            var change = ArchiveChange(url: url)
            change.interval = interval
            change.retainBytes = retainBytes
            change.retainAge = retainAge?.limit
            change.checkRate = checkRate
            change.whenFull = whenFull.map { ArchiveAnswer.WhenFull(rawValue: $0.rawValue) }
            change.new = new ? true : nil
            change.insecure = insecure ? true : nil
            if noCredentials { change.accessKeyID = "" }
            if let credentials = try await credentials(client) {
                (change.accessKeyID, change.secretAccessKey) = (credentials.accessKeyID, credentials.secretAccessKey)
                change.sessionToken = credentials.sessionToken
                do throws(StoreError) { change.url = try url.map(StoreURL.init(parsing:))?.completed(by: credentials).description } catch {
                    throw ClusterError(.failure, error.message)
                }
                if let warning = credentials.warningIfStored { warn(warning) }
            }
            (change.keys, change.oldKeys, change.forgetKey) = (try keys(in: keyFile), try keys(in: oldKeyFile), forgetKey)
            return change
        }

        func perform(_ change: ArchiveChange, _ client: AdminClient) async throws(ClusterError) -> AdminClient.Answer {
            let answer = try await client.changeArchive(.set(change))
            if let expiry = try answer.decoded(ArchiveAnswer.self).expiry {
                warn("a rule of the bucket deletes objects (\(expiry)); set --retain-age to a shorter time, or the archive gets holes")
            }
            return answer
        }

        /// The section of the credentials file that the URL names.
        private func credentials(_ client: AdminClient) async throws(ClusterError) -> StoreCredentials? {
            guard let credentialsFile else { return nil }
            let url = if let url { url } else { try await client.get("/v1/archive").decoded(ArchiveAnswer.self).url ?? "" }
            var profile: String?
            if case .s3(let location)? = try? StoreURL(parsing: url).place { profile = location.profile }
            do { return try StoreCredentials(file: credentialsFile, profile: profile) } catch {
                throw ClusterError(.failure, error.message)
            }
        }

        /// The lines of a key file that have keys.
        private func keys(in keyFile: String?) throws(ClusterError) -> [String]? {
            guard let keyFile else { return nil }
            let keys: ArchiveKeys
            do { keys = try ArchiveKeys(file: keyFile) } catch { throw ClusterError(.failure, "\(error)") }
            return keys.keyFile.withBytes { String(decoding: $0, as: UTF8.self) }.split(separator: "\n").map(String.init)
        }

        /// A sentence for each loss: the cluster forgets archived segments or a key, or the new limits delete something or may be a mistake.
        func losses(_ change: ArchiveChange, _ client: AdminClient) async throws(ClusterError) -> [String] {
            var losses = [try await lossByBeginning(change, client), try await lossByLimits(client)].compactMap(\.self)
            if let forgetKey { losses.append("Forgets the key \(forgetKey); replicas can then no longer get what it has encrypted") }
            if let retainAge, retainAge.mayMeanMonths, let seconds = retainAge.limit.amount?.seconds {
                losses.append("Keeps the archive for only \(seconds / 60) minutes; m does not mean months")
            }
            return losses
        }

        private func isAllowed(_ change: ArchiveChange, _ client: AdminClient) async throws(ClusterError) -> Bool {
            let losses = try await losses(change, client)
            guard !losses.isEmpty || confirmation.dryRun else { return true }
            let unchecked = url != nil || credentialsFile != nil || noCredentials ? ". A dry run does not try the store" : ""
            let harmless = "Changes the archive's settings; nothing exceeds its limits now\(unchecked)"
            return try confirmation.allows(losses.isEmpty ? harmless : losses.joined(separator: ". "), connection.output)
        }

        private func lossByBeginning(_ change: ArchiveChange, _ client: AdminClient) async throws(ClusterError) -> String? {
            guard new else { return nil }
            var trial = change
            trial.dryRun = true
            if let hidden = try await hiddenTransactions(.set(trial), client, confirmation) { return "Begins the archive again; \(hidden)" }
            guard try await client.get("/v1/archive").decoded(ArchiveAnswer.self).segments > 0 else { return nil }
            return "Begins the archive again; replicas can then no longer get what only the former one has"
        }

        private func lossByLimits(_ client: AdminClient) async throws(ClusterError) -> String? {
            let bytes = retainBytes?.amount.map { ArchivePurgeRequest(keepBytes: $0, dryRun: true) }
            let age = retainAge?.limit.amount.map { ArchivePurgeRequest(keepAge: $0, dryRun: true) }
            let requests = [bytes, age].compactMap(\.self)
            var most: PurgeAnswer?
            if !requests.isEmpty, !new, try await client.get("/v1/archive").decoded(ArchiveAnswer.self).segments > 1 {
                for request in requests {
                    let plan = try await client.changeArchive(.purge(request)).decoded(PurgeAnswer.self)
                    if plan.segments > most?.segments ?? 0 { most = plan }
                }
            }
            return most.map { "Deletes \($0.summary) from the archive now, and more as it grows" }
        }
    }
}

extension CtlCommand {
    /// What a new timeline would hide, as a phrase; nil for nothing. With `--yes` no question shows it, so it is printed as a warning.
    ///
    /// - Parameter trial: a dry run.
    func hiddenTransactions(
        _ trial: ArchiveRequest, _ client: AdminClient, _ confirmation: Confirmation
    ) async throws(ClusterError) -> String? {
        do throws(ClusterError) {
            _ = try await client.changeArchive(trial)
            return nil
        } catch {
            // A leader of release 0.5.0 does not know dry runs. The real request reports any other mistake again.
            guard error.reason != "bad_request" else { return nil }
            guard error.reason == "archive_incomplete" else { throw error }
            if confirmation.yes, !confirmation.dryRun { warn(error.message) }
            return error.message
        }
    }
}

extension StoreCredentials {
    /// What a person must know before the cluster stores this key; nil if it does not expire.
    var warningIfStored: String? {
        guard sessionToken != nil else { return nil }
        return "the key has a session token, so it is temporary: the archive stops when it expires. Only credentials that the nodes "
            + "find themselves are renewed; --no-credentials lets them do that"
    }
}
