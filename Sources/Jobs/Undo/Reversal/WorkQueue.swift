import Common
import Synchronization
import Terminal

/// Gives work units to several threads. Each thread passes on its output in turn, in the order in which the work units were added.
///
///     let queue = WorkQueue()
///     for work unit in plan.work units.reversed() { queue.add(unit) }
///     queue.close()
///     while let (number, work unit) = queue.take() {
///         …
///         try queue.awaitTurn(of: number)
///         …
///         try queue.endTurn(of: number)
///     }
final class WorkQueue: @unchecked Sendable {  // Mutable state is used only inside the monitor.
    private let monitor = Monitor()
    /// The work units that were added. They are released when a thread takes them.
    private var units: [WorkUnit?] = []
    private var takenCount = 0
    private var isClosed = false
    private var turn = 0
    private var failure: ToolError? {
        didSet { hasFailed.store(failure != nil, ordering: .releasing) }
    }
    private let hasFailed = Atomic<Bool>(false)
    private let meter: ProgressMeter?

    /// - Parameter meter: counts the bytes of the work units that were taken.
    init(_ meter: ProgressMeter? = nil) { self.meter = meter }

    /// The error that ended the work.
    var error: ToolError? { hasFailed.load(ordering: .acquiring) ? monitor.locked { failure } : nil }

    func add(_ unit: WorkUnit) {
        monitor.locked {
            units.append(unit)
            monitor.changed()
        }
    }

    /// Declares that no more work units are added.
    func close() {
        monitor.locked {
            isClosed = true
            monitor.changed()
        }
    }

    /// Ends the work at once.
    func stop() { end(ToolError(.interrupted, file: "", "processing was stopped")) }

    /// Ends the work after an error in a work unit, unless there was one in a work unit before it.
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

    /// Waits for the next work unit; nil if there will be none.
    func take() -> (number: Int, unit: WorkUnit)? {
        monitor.locked {
            while takenCount == units.count, !isClosed, failure == nil { monitor.wait() }
            guard failure == nil, takenCount < units.count, let unit = units[takenCount] else { return nil }
            units[takenCount] = nil
            takenCount += 1
            meter?.add(unit.byteCount)
            return (takenCount - 1, unit)
        }
    }

    /// Waits until the output of all earlier work units is passed on.
    ///
    /// - Throws: The error that ended the work.
    func awaitTurn(of number: Int) throws(ToolError) {
        try monitor.locked { () throws(ToolError) in
            while turn < number, failure == nil { monitor.wait() }
            if let failure { throw failure }
        }
    }

    /// Waits for the turn of this work unit, and gives the turn to the next one.
    func endTurn(of number: Int) throws(ToolError) {
        try awaitTurn(of: number)
        monitor.locked {
            turn += 1
            monitor.changed()
        }
    }
}
