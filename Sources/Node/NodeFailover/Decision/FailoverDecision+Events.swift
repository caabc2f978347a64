import LogFormat
import MySQLClient

/// Keeps scheduled events (`CREATE EVENT`) running after a failover or switchover. Replication disables all events at a replica, which
/// hides which ones were enabled. So the cluster log stores their names, and the leader enables them at the new primary.
extension FailoverDecision {
    /// The events that ran at a former primary, and that replication or a stopped scheduler keeps from running at the current primary.
    package var stoppedEvents: [ScheduledEvents.Name] {
        let known = view.settings.scheduledEvents
        guard let (epoch, events) = eventsOfPrimary, known.epoch < epoch else { return [] }
        let names = Set(known.names)
        // The list in the log is sorted and has a limited size. An event that sorts after a truncated list may have been enabled, too.
        func isOmitted(_ name: ScheduledEvents.Name) -> Bool { known.omittedCount > 0 && known.names.allSatisfy { $0 < name } }
        return events.stopped.filter { names.contains($0) || isOmitted($0) }.sorted()
    }

    private var eventsOfPrimary: (epoch: UInt64, events: ServerEvents)? {
        guard let primary = view.settings.openPrimary, let epoch = view.settings.primary?.epoch else { return nil }
        return changeable(primary.name)?.events.map { (epoch, $0) }
    }

    /// The change that updates the log's list of enabled events; nil if the list is up to date.
    func recordEvents() -> Action? {
        guard let (epoch, events) = eventsOfPrimary else { return nil }
        let known = view.settings.scheduledEvents
        let stopped = stoppedEvents
        // The stopped events may include some that a truncated list has omitted. A new list would record them as enabled.
        guard stopped.isEmpty || known.omittedCount == 0 else { return nil }
        // Stopped events stay in the list until they are enabled, disabled or dropped, also over the next failover.
        let current = ScheduledEvents(events.enabled.union(stopped), epoch: stopped.isEmpty ? epoch : known.epoch)
        return current == known || current.names.isEmpty && known.names.isEmpty ? nil : .change(.events(current))
    }

    /// The next step for the events of a primary that accepts writes; nil if there is nothing to do.
    func reconcileEvents() -> Action? {
        if let action = recordEvents() { return action }
        // While the cluster does not read the binlog, each attempt would leave a session that waits for its ACK.
        guard view.settings.policy.enablesEvents, view.isReadingBinlog, !view.areEventsBackingOff,
            let name = view.settings.openPrimary?.name, changeable(name)?.isReadOnly == false, view[name].task == nil
        else { return nil }
        let known = Set(view.settings.scheduledEvents.names)
        let wanted = stoppedEvents.filter(known.contains)
        return wanted.isEmpty ? nil : .perform(.enableEvents(wanted), on: name)
    }
}

extension ClusterSettings {
    /// Stores the list, and adds a history event if the scheduled events of a former primary run again.
    mutating func recordScheduledEvents(_ events: ScheduledEvents) -> Bool {
        guard let primary = failover.openPrimary?.name else { return false }
        let old = failover.scheduledEvents
        failover.scheduledEvents = events
        if old.epoch < events.epoch, case let again = old.names.filter(Set(events.names).contains), !again.isEmpty {
            addEvent(HistoryEvent(.events, "scheduled events are enabled on \(primary): \(again.brief)", subject: primary))
        }
        return true
    }
}

extension [ScheduledEvents.Name] {
    /// The first ten names, for a message.
    package var brief: String {
        prefix(10).map { "\($0.database).\($0.name)" }.joined(separator: ", ") + (count > 10 ? " and \(count - 10) more" : "")
    }
}
