import ClusterModel

/// Who is told of events outside of the cluster.
extension ClusterState {
    mutating func setReceiver(_ receiver: NotificationReceiver, at place: CommandPlace) throws(CommandRejection) {
        if let mistake = receiver.mistake { throw .invalidSetting(mistake) }
        let former = receivers?[receiver.name]
        guard former != nil || receivers?.count ?? 0 < NotificationReceiver.mostInCluster else {
            throw .invalidSetting("A cluster can have at most \(NotificationReceiver.mostInCluster) notification receivers.")
        }
        recordEvent(.receiverSet, with: receiver.eventFields, at: place)
        // One that is new hears of what comes, not of what was.
        receivers = receivers ?? [:]
        receivers?[receiver.name] = ReceiverRecord(receiver: receiver, sentUpTo: former?.sentUpTo ?? lastEventID)
    }

    mutating func removeReceiver(_ name: ReceiverName, at place: CommandPlace) throws(CommandRejection) {
        guard receivers?[name] != nil else { throw .unknownReceiver(name) }
        receivers?[name] = nil
        if receivers?.isEmpty == true { receivers = nil }
        recordEvent(.receiverRemoved, with: ["receiver": name.rawValue], at: place)
    }

    /// A receiver that was removed meanwhile is passed over.
    mutating func recordDeliveries(_ reports: [DeliveryReport], at place: CommandPlace) {
        for report in reports {
            guard let former = receivers?[report.receiver] else { continue }
            receivers?[report.receiver]?.sentUpTo = max(former.sentUpTo, min(report.sentUpTo, lastEventID))
            receivers?[report.receiver]?.problem = report.problem
            if let problem = report.problem, former.problem == nil {
                recordEvent(.receiverFailed, .warning, with: ["receiver": report.receiver.rawValue], reason: problem, at: place)
            } else if report.problem == nil, former.problem != nil {
                recordEvent(.receiverRecovered, with: ["receiver": report.receiver.rawValue], at: place)
            }
        }
    }
}

extension NotificationReceiver {
    fileprivate var eventFields: [String: String?] {
        var fields = ["receiver": name.rawValue, "severity": leastSeverity.rawValue]
        switch channel {
        // Only the host: the full URL may be enough to call the webhook.
        case .webhook(let webhook): fields["host"] = String(webhook.url.split { "/?".contains($0) }.dropFirst().first ?? "")
        case .mail(let settings): fields["recipients"] = settings.recipients.eventField
        }
        return fields
    }
}
