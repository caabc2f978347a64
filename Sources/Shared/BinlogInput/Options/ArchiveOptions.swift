import Archive
import ArgumentParser
import Common
import ObjectStore

/// The options of all commands that read an archive without a cluster.
package struct ArchiveOptions: ParsableArguments, Sendable {
    @Option(
        help: ArgumentHelp(
            "File with the S3 access key, in the format of ~/.aws/credentials. (default: same lookup as the AWS tools)", valueName: "file"
        ),
        completion: .file())
    package var credentialsFile: String?

    @Option(help: ArgumentHelp("Key file of an encrypted archive, as created by age-keygen.", valueName: "file"), completion: .file())
    package var keyFile: String?

    @Flag(help: "Allow a remote S3 endpoint without TLS.")
    package var insecure = false

    package init() {}

    /// Whether one of the options is given.
    package var isGiven: Bool { credentialsFile != nil || keyFile != nil || insecure }

    /// The options that are given, as words of a command line.
    package var arguments: [String] {
        let files = [credentialsFile.map { ["--credentials-file", $0] }, keyFile.map { ["--key-file", $0] }]
        return files.flatMap { $0 ?? [] } + (insecure ? ["--insecure"] : [])
    }

    /// - Throws: `ValidationError` if the URL of an archive among the inputs is wrong.
    package func check(_ inputs: [String]) throws(ValidationError) {
        for input in inputs where StoreURL.isURL(input) { _ = try url(input) }
    }

    /// - Throws: `ValidationError` if the text is not the URL of an archive, or needs `--insecure`.
    package func url(_ text: String) throws(ValidationError) -> StoreURL {
        let url: StoreURL
        do { url = try StoreURL(parsing: text) } catch { throw ValidationError(error.message) }
        guard insecure || !url.isInsecure else {
            throw ValidationError(
                "the endpoint of \(url.location(of: "")) is remote and does not use TLS; use https, or add --insecure")
        }
        return url
    }

    /// Reads the files of the options. This sends no request.
    package func store(at text: String) throws(ToolError) -> ArchiveStore { try login(at: text).store }

    /// As ``store(at:)``, with the key of `--credentials-file`. That may be a pipe, which can be read only once.
    package func login(at text: String) throws(ToolError) -> (store: ArchiveStore, credentials: StoreCredentials?) {
        let url: StoreURL
        do { url = try self.url(text) } catch { throw ToolError(.usage, file: "the URL", error.message) }
        let keys: ArchiveKeys
        do throws(ArchiveKeys.Problem) { keys = if let keyFile { try ArchiveKeys(file: keyFile) } else { .none } } catch {
            throw ToolError(.failure, file: "--key-file", "\(error)")
        }
        do throws(StoreError) {
            var options = StoreOptions(allowsPlainHTTP: insecure)
            if let credentialsFile, case .s3(let location) = url.place {
                options.credentials = try StoreCredentials(file: credentialsFile, profile: location.profile)
            }
            return (ArchiveStore(store: try url.open(options), keys: keys), options.credentials)
        } catch { throw ToolError(ArchiveError(error, url.location(of: ""))) }
    }

    /// Opens the inputs that are archives.
    ///
    /// - Parameters:
    ///   - filter: segments long before the transactions that it selects are left out.
    ///   - verifies: see ``ArchiveInput``.
    package func open(
        _ inputs: [String], selecting filter: TransactionFilter, verifies: Bool = false, logLine: (String) -> Void
    ) throws(ToolError) -> [String: ArchiveInput] {
        var archives: [String: ArchiveInput] = [:]
        for input in inputs where StoreURL.isURL(input) && archives[input] == nil {
            archives[input] = try ArchiveInput(input, try store(at: input), selecting: filter, verifies: verifies, logLine: logLine)
        }
        return archives
    }
}
