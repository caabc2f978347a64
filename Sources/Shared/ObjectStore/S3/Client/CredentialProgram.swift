import Subprocess
import SystemPackage

/// Runs the `credential_process` of a profile, without a shell and without input.
///
/// Its command line and all that it prints may have secrets, so no error repeats any of them.
enum CredentialProgram {
    /// How long to wait for a program that was killed. A tool that ended at once would leave it running.
    private static let killMilliseconds: UInt64 = 500

    /// Blocks until the program has ended. After the time limit, or if the call is cancelled, it is killed with its process group.
    ///
    /// - Parameter command: a path or a name in `PATH`, and the arguments.
    /// - Throws: `unreachable` after the time limit, `cancelled`, or `noCredentials`.
    static func output(of command: [String], withinMilliseconds limit: UInt64, cancellation: Cancellation) throws(StoreError) -> [UInt8] {
        guard !cancellation.isCancelled else { throw .cancelled }
        let late = StoreError(.unreachable, "the program did not exit within \(Double(limit) / 1000) s")
        let (promise, ended) = (Promise<[UInt8]>(cancellation, timeout: (limit, late)), Cancellation())
        let task = Task.detached {
            promise.complete(await run(command))
            ended.cancel()
        }
        defer {
            task.cancel()
            try? ended.sleep(milliseconds: killMilliseconds)
        }
        return try promise.wait()
    }

    private static func run(_ command: [String]) async -> Result<[UInt8], StoreError> {
        func failure(_ reason: String) -> Result<[UInt8], StoreError> { .failure(StoreError(.noCredentials, "the program " + reason)) }
        var options = PlatformOptions()
        options.processGroupID = 0
        options.teardownSequence = [.send(signal: .kill, toProcessGroup: true, allowedDurationToNextStep: .zero)]
        let configuration = Configuration(
            executable: command[0].contains("/") ? .path(FilePath(command[0])) : .name(command[0]),
            arguments: Arguments(Array(command.dropFirst())), platformOptions: options)
        do {
            let result = try await Subprocess.run(
                configuration, output: .bytes(limit: CredentialRequests.maxAnswerBytes), error: .discarded)
            switch result.terminationStatus {
            case .exited(0): return .success(result.standardOutput)
            case .exited(let code): return failure("exited with code \(code); run it manually to see its error message")
            case .signaled(let signal): return failure("was killed by signal \(signal)")
            }
        } catch let error as SubprocessError where error.code == .outputLimitExceeded {
            return failure("printed more than \(CredentialRequests.maxAnswerBytes) bytes")
        } catch { return failure("cannot be started; check its path and its permissions") }
    }
}
