import LogFormat
import MySQLClient

/// Scheduled events (`CREATE EVENT`). Replication disables them at replicas, also those that were disabled anyway. So the log remembers which ones
/// are enabled at the primary.
extension FailoverDecision {
    /// The events that ran at a former primary, and that replication or a stopped scheduler keeps from running at the present one.
    package var stoppedEvents: [ScheduledEvents.Name] {
        let known = view.settings.scheduledEvents
        guard let (epoch, events) = eventsOfPrimary, known.epoch < epoch else { return [] }
        let names = Set(known.names)
        // Those for which the log had no room may have been enabled, too.
        func isOmitted(_ name: ScheduledEvents.Name) -> Bool { known.omittedCount > 0 && known.names.allSatisfy { $0 < name } }
        return events.stopped.filter { names.contains($0) || isOmitted($0) }.sorted()
    }

    private var eventsOfPrimary: (epoch: UInt64, events: ServerEvents)? {
        guard let primary = view.settings.openPrimary, let epoch = view.settings.primary?.epoch,
            let events = changeable(primary.name)?.events
        else { return nil }
        return (epoch, events)
    }

    /// Brings the log's list up to date; nil if it is.
    func rememberEvents() -> Action? {
        guard let (epoch, events) = eventsOfPrimary else { return nil }
        let (known, stopped) = (view.settings.scheduledEvents, stoppedEvents)
        // Otherwise the omitted ones would count as enabled.
        guard stopped.isEmpty || known.omittedCount == 0 else { return nil }
        // Stopped events stay in the list until they are enabled, disabled or dropped, also over the next failover.
        let current = ScheduledEvents(events.enabled.union(stopped), epoch: stopped.isEmpty ? epoch : known.epoch)
        return current == known || current.names.isEmpty && known.names.isEmpty ? nil : .change(.events(current))
    }

    /// The next step for the events of a primary that accepts writes; nil if there is nothing to do.
    func reconcileEvents() -> Action? {
        if let action = rememberEvents() { return action }
        // Without a connection, each attempt would leave a session that waits for its ACK.
        guard view.settings.policy.enablesEvents, view.isPulling, !view.areEventsBackingOff, let name = view.settings.openPrimary?.name,
            changeable(name)?.isReadOnly == false, view[name].task == nil
        else { return nil }
        let known = Set(view.settings.scheduledEvents.names)
        let wanted = stoppedEvents.filter(known.contains)
        return wanted.isEmpty ? nil : .perform(.enableEvents(wanted), on: name)
    }
}

extension ClusterSettings {
    /// Stores the list, and notes in the history if the events of a former primary run again.
    mutating func remember(_ events: ScheduledEvents) -> Bool {
        guard let primary = failover.openPrimary?.name else { return false }
        let old = failover.scheduledEvents
        failover.scheduledEvents = events
        if old.epoch < events.epoch, case let again = old.names.filter(Set(events.names).contains), !again.isEmpty {
            note(HistoryEvent(.events, "scheduled events are enabled on \(primary): \(again.brief)", subject: primary))
        }
        return true
    }
}

extension [ScheduledEvents.Name] {
    /// The first ones, for a message.
    package var brief: String {
        let shown = prefix(10)
        return shown.map { "\($0.database).\($0.name)" }.joined(separator: ", ")
            + (count > shown.count ? " and \(count - shown.count) more" : "")
    }
}
