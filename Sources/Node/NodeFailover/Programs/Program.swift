import Common
import FoundationEssentials
import Glibc
import MySQLClient
import NodeBase
import Subprocess
import Synchronization
import SystemPackage

/// Runs an external program without a shell, with a timeout, and blocks the calling thread meanwhile. The node uses it for the failover
/// hook, and to run `flashback` for the rollback of errant transactions.
struct Program: Sendable {
    enum Ending: Hashable, Sendable {
        case exited(Int32)
        /// By a signal that did not come from this process.
        case killed(signal: Int32)
        case timedOut
        /// The stopper interrupted the wait.
        case interrupted
    }

    struct Result: Sendable {
        var ending: Ending
        /// The end of its standard output and standard error, combined.
        var output: String
    }

    var path: String
    var arguments: [String] = []
    /// What differs from this process's environment; nil removes a variable. Unlike the arguments, other users cannot see it.
    var environment: [String: String?] = [:]
    var input = ""
    /// How much of the output is kept, in bytes.
    var maxOutputBytes = 16 << 10

    /// The pause between two checks of the stopper, in milliseconds.
    private static let interval: UInt64 = 20
    /// The longest wait for a program that was killed, in milliseconds.
    private static let killTimeout: UInt64 = 500
    /// The pause after each read of a program that has printed more than is kept. Otherwise, endless output would use a whole core.
    private static let readPause = Duration.milliseconds(5)

    /// The directory of this process's executable, with a slash at the end.
    static let ownDirectory: String = {
        let program = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
        return program.lastIndex(of: "/").map { String(program[...$0]) } ?? ""
    }()

    /// What the task that runs the program hands to the thread that waits.
    private final class Run: Sendable {
        let status = Waiter<Swift.Result<TerminationStatus, any Error>>()
        let output = Mutex<[UInt8]>([])
        /// The program's process group, while its output is read.
        let group = Mutex<pid_t?>(nil)
    }

    /// Blocks the thread until the program has exited. After the timeout, or if the stopper interrupts the wait, the program is killed with
    /// its process group. Child processes that it leaves behind when it exits are not waited for.
    func run(within milliseconds: UInt64, stopper: Stopper) throws(NodeError) -> Result {
        // Otherwise a program that exits before it has got its input would kill this process.
        signal(SIGPIPE, SIG_IGN)
        let deadline = MonotonicTime.inMilliseconds(milliseconds)
        let run = Run()
        let task = Task.detached {
            do { run.status.deliver(.success(try await execute(run))) } catch { run.status.deliver(.failure(error)) }
        }
        var ending: Ending?
        while ending == nil {
            switch run.status.wait(until: min(deadline, .inMilliseconds(Self.interval))) {
            case .success(.exited(let code))?: ending = .exited(code)
            case .success(.signaled(let signal))?: ending = .killed(signal: signal)
            case .failure(let error)?:
                let reason = (error as? SubprocessError)?.underlyingError.map { "\($0)" } ?? "\(error)"
                throw NodeError("\(path) cannot be started: \(reason)")
            case nil:
                guard stopper.isStopped || MonotonicTime.now >= deadline else { continue }
                ending = stopper.isStopped ? .interrupted : .timedOut
                // Kill before cancelling, because the cancelled task closes the output pipe. The program could then exit by itself, with a
                // code that is not its result.
                run.group.withLock { if let group = $0 { kill(-group, SIGKILL) } }
                task.cancel()
                // The program may have exited long ago, and left a child that keeps printing; its exit code then counts. The wait is
                // limited, because a program that is blocked on a disk does not die even from SIGKILL.
                if case .success(.exited(let code))? = run.status.wait(until: .inMilliseconds(Self.killTimeout)) { ending = .exited(code) }
            }
        }
        return Result(ending: ending ?? .timedOut, output: run.output.withLock { String(decoding: $0, as: UTF8.self) })
    }

    private func execute(_ run: Run) async throws -> TerminationStatus {
        var options = PlatformOptions()
        options.processGroupID = 0
        options.teardownSequence = [.send(signal: .kill, toProcessGroup: true, allowedDurationToNextStep: .zero)]
        let changes = Dictionary(uniqueKeysWithValues: environment.map { (Environment.Key(stringLiteral: $0.key), $0.value) })
        let configuration = Configuration(
            executable: .path(FilePath(path)), arguments: Arguments(arguments), environment: .inherit.updating(changes),
            platformOptions: options)
        let result = try await Subprocess.run(configuration, input: .inputWriter, output: .sequence, error: .combinedWithOutput) {
            execution in
            run.group.withLock { $0 = execution.processIdentifier.value }
            defer { run.group.withLock { $0 = nil } }
            // The program does not have to read its input.
            _ = try? await execution.standardInputWriter.write(input)
            try? await execution.standardInputWriter.finish()
            for try await buffer in execution.standardOutput {
                let bytes = buffer.withUnsafeBytes { Array($0) }
                let excess = run.output.withLock { output in
                    output += bytes
                    let excess = max(0, output.count - maxOutputBytes)
                    output.removeFirst(excess)
                    return excess
                }
                if excess > 0 { try? await Task.sleep(for: Self.readPause) }
                if Task.isCancelled { break }
            }
        }
        return result.terminationStatus
    }
}
