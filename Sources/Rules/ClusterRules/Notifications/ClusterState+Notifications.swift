import ClusterModel

extension ClusterState {
    /// After so many milliseconds an event is no news any more: those that are older when they can first be sent go together.
    public static let longestDelay: Int64 = 3_600_000

    /// What a receiver is to be told next; nil when it knows all that concerns it.
    ///
    /// - Parameter known: The number of the newest event that it was sent.
    public func notification(to receiver: NotificationReceiver, after known: UInt64, at now: WallTime) -> EventNotification? {
        let due = history.filter { event in
            // A receiver that gets the loss of a protection also gets its return.
            event.id > known && (event.code == EventCode.protectionRestored.rawValue ? .warning : event.severity) >= receiver.leastSeverity
        }
        let late = due.lastIndex { now.rawValue - $0.time.rawValue > Self.longestDelay }
        if let late, late > 0 { return summary(of: Array(due[...late])) }
        return due.first.flatMap { notification(of: $0) }
    }

    /// An event with what is needed to understand it elsewhere.
    public func notification(of event: ClusterEvent) -> EventNotification? {
        identity.map {
            EventNotification(cluster: $0.name, clusterID: $0.id, nodeName: event.node.map { name(of: $0) }, event: event)
        }
    }

    private func summary(of events: [ClusterEvent]) -> EventNotification? {
        guard let last = events.last, let gravest = events.max(by: { $0.severity < $1.severity }) else { return nil }
        // More may have happened than is kept.
        let scope = events.first == history.first && last.id > Self.historyLimit ? "At least \(events.count)" : "\(events.count)"
        var summary = notification(
            of: ClusterEvent(
                id: last.id, time: last.time, node: nil, kind: .noted, severity: gravest.severity, cause: nil,
                sentence: "\(scope) events could not be delivered in time. Most severe: \(gravest.sentence)"))
        summary?.events = events
        return summary
    }
}
