import Common
import Synchronization
import ToolArguments

/// Gives stretches to several threads. Each thread passes on its output in turn, in the order in which the stretches were added.
///
///     let queue = StretchQueue()
///     for stretch in plan.stretches.reversed() { queue.add(stretch) }
///     queue.close()
///     while let (number, stretch) = queue.take() {
///         …
///         try queue.awaitTurn(of: number)
///         …
///         try queue.endTurn(of: number)
///     }
final class StretchQueue: @unchecked Sendable {  // Mutable state is used only inside the monitor.
    private let monitor = Monitor()
    /// The stretches that were added. They are released when a thread takes them.
    private var stretches: [WorkUnit?] = []
    private var takenCount = 0
    private var isClosed = false
    private var turn = 0
    private var failure: ToolError? {
        didSet { hasFailed.store(failure != nil, ordering: .releasing) }
    }
    private let hasFailed = Atomic<Bool>(false)
    private let meter: ProgressMeter?

    /// - Parameter meter: counts the bytes of the stretches that were taken.
    init(_ meter: ProgressMeter? = nil) { self.meter = meter }

    /// The error that ended the work.
    var error: ToolError? { hasFailed.load(ordering: .acquiring) ? monitor.locked { failure } : nil }

    func add(_ stretch: WorkUnit) {
        monitor.locked {
            stretches.append(stretch)
            monitor.changed()
        }
    }

    /// Declares that no more stretches are added.
    func close() {
        monitor.locked {
            isClosed = true
            monitor.changed()
        }
    }

    /// Ends the work at once.
    func stop() { end(ToolError(.interrupted, file: "", "the work was ended")) }

    /// Ends the work after an error in a stretch, unless there was one in a stretch before it.
    func fail(_ error: ToolError, at number: Int) {
        guard (try? awaitTurn(of: number)) != nil else { return }
        end(error)
    }

    private func end(_ error: ToolError) {
        monitor.locked {
            if failure == nil { failure = error }
            monitor.changed()
        }
    }

    /// Waits for the next stretch; nil if there will be none.
    func take() -> (number: Int, stretch: WorkUnit)? {
        monitor.locked {
            while takenCount == stretches.count, !isClosed, failure == nil { monitor.wait() }
            guard failure == nil, takenCount < stretches.count, let stretch = stretches[takenCount] else { return nil }
            stretches[takenCount] = nil
            takenCount += 1
            meter?.add(stretch.byteCount)
            return (takenCount - 1, stretch)
        }
    }

    /// Waits until the output of all earlier stretches is passed on.
    ///
    /// - Throws: The error that ended the work.
    func awaitTurn(of number: Int) throws(ToolError) {
        try monitor.locked { () throws(ToolError) in
            while turn < number, failure == nil { monitor.wait() }
            if let failure { throw failure }
        }
    }

    /// Waits for the turn of this stretch, and gives the turn to the next one.
    func endTurn(of number: Int) throws(ToolError) {
        try awaitTurn(of: number)
        monitor.locked {
            turn += 1
            monitor.changed()
        }
    }
}
