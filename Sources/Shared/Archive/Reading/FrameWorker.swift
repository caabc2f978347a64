import Common

/// A thread that loads the next frame while its owner reads the present one. One thread at a time may call it.
final class FrameWorker: @unchecked Sendable {  // `monitor` protects the variables. During a job, only the thread uses `content`.
    private enum Job {
        case none, stop
        case running(frame: Int)
        case done(frame: Int, ArchiveError?)
    }

    private let monitor = Monitor()
    private var job = Job.none
    private var content: [UInt8] = []

    /// Starts the thread. It runs until ``stop()`` is called.
    init(_ loader: FrameLoader) { WorkerThread { [self] in run(loader) }.detach() }

    /// Does not wait for a job that runs.
    func stop() { set(.stop) }

    /// Begins to load a frame. Call ``take(_:into:)`` before the next call.
    func begin(_ frame: Int) { set(.running(frame: frame)) }

    /// Waits for the last job. If that was for this frame, `buffer` is exchanged for its content.
    ///
    /// - Returns: whether `buffer` has the frame.
    /// - Throws: the error of that job.
    func take(_ frame: Int, into buffer: inout [UInt8]) throws(ArchiveError) -> Bool {
        let last = monitor.locked {
            while case .running = job { monitor.wait() }
            return exchange(&job, with: .none)
        }
        guard case .done(frame, let error) = last else { return false }
        if let error { throw error }
        swap(&buffer, &content)
        return true
    }

    private func set(_ new: Job) {
        monitor.locked {
            job = new
            monitor.changed()
        }
    }

    private func run(_ loader: FrameLoader) {
        while let frame = nextFrame() {
            var failure: ArchiveError?
            do { try loader.load(frame, isSequential: true, into: &content) } catch { failure = error }
            monitor.locked {
                if case .running = job { job = .done(frame: frame, failure) }
                monitor.changed()
            }
        }
    }

    /// Waits for a job; nil after ``stop()``.
    private func nextFrame() -> Int? {
        monitor.locked {
            while true {
                switch job {
                case .running(let frame): return frame
                case .stop: return nil
                case .none, .done: monitor.wait()
                }
            }
        }
    }
}
