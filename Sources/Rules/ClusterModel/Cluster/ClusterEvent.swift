/// One line of the cluster's history, the same with the same number on every node.
public struct ClusterEvent: Hashable, Sendable, Codable {
    public enum Severity: String, Hashable, Sendable, Codable, OrderedCases {
        case information, warning, error
    }
    /// What happened, for programs; ``ClusterEvent/sentence`` is for people.
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable {
        case clusterCreated = "cluster-created"
        case clusterDestroyed = "cluster-destroyed"
        case nodeAdded = "node-added"
        case nodeEvicted = "node-evicted"
        case nodeUp = "node-up"
        case nodeStopped = "node-stopped"
        case nodeLost = "node-lost"
        case nodeIsolated = "node-isolated"
        case nodeFenceRequested = "node-fence-requested"
        case nodeFenced = "node-fenced"
        case nodeConfirmedOff = "node-confirmed-off"
        case fencingChanged = "fencing-changed"
        case nodePaused = "node-paused"
        case nodeDraining = "node-draining"
        case nodeResumed = "node-resumed"
        case nodeQuarantined = "node-quarantined"
        /// No node tells it; the API's description names it.
        case networksChanged = "networks-changed"
        case memoryChanged = "memory-changed"
        case diskAdded = "disk-added"
        case diskRemoved = "disk-removed"
        case diskChanged = "disk-changed"
        case quorumChanged = "quorum-changed"
        case votesChanged = "votes-changed"
        case quorumForced = "quorum-forced"
        case witnessSet = "witness-set"
        case witnessLost = "witness-lost"
        case witnessReturned = "witness-returned"
        case witnessMaintenance = "witness-maintenance"
        case machineAdded = "machine-added"
        case machineChanged = "machine-changed"
        case machineRemoved = "machine-removed"
        case machineStarted = "machine-started"
        case machineStopped = "machine-stopped"
        case machineMoved = "machine-moved"
        case machineReconciled = "machine-reconciled"
        case imageAdded = "image-added"
        case imageRemoved = "image-removed"
        case certificateIssued = "certificate-issued"
        case userChanged = "user-changed"
        case notificationsChanged = "notifications-changed"
        case receiverLost = "receiver-lost"
        case receiverReturned = "receiver-returned"
        case operationBegan = "operation-began"
        case operationEnded = "operation-ended"
        /// Told by a node; nothing in the configuration changed.
        case noted
    }
    /// Sequence number, starting at 1.
    public var id: UInt64
    /// Milliseconds since 1970, by the clock of the node that reported the event. It does not determine the order of events.
    public var time: WallTime
    /// Node that the event is about, or that reported it.
    public var node: NodeID?
    /// VM that the event is about.
    public var machine: VMName?
    /// User who requested the operation. Absent if the cluster started it.
    public var user: String?
    public var kind: Kind
    public var severity: Severity
    /// Reason for the event, such as an error or the reason that an administrator gave.
    ///
    /// Replacing it removes ``fields``, so that a cause that is withheld from a user is not disclosed there.
    public var cause: String? {
        didSet { if cause != oldValue { fields = nil } }
    }
    /// The message.
    ///
    /// For an event with a ``code``, the message and ``cause`` are formatted locally and are not replicated.
    public var sentence: String
    /// Stable identifier of the message, such as node-fenced. Absent in events from before configuration level 13.
    ///
    /// The raw value of an ``EventCode``, possibly of a newer version. See ``ClusterState/eventCodeLevel``.
    public private(set) var code: String?
    /// Values that the message refers to, such as node, vm and reason.
    public private(set) var fields: [String: String]?
    /// Settings that have changed, with their old and new values. Secrets are hidden. Absent for none.
    ///
    /// They are formatted locally from ``fields``.
    public private(set) var changes: [SettingChange]?

    private enum CodingKeys: String, CodingKey {
        case id, time, node, machine, user, kind, severity, cause, sentence, code, fields, changes
    }

    public init(
        id: UInt64, time: WallTime, node: NodeID?, machine: VMName? = nil, user: String? = nil, kind: Kind, severity: Severity,
        cause: String?, sentence: String
    ) {
        self.id = id
        self.time = time
        self.node = node
        self.machine = machine
        self.user = user
        self.kind = kind
        self.severity = severity
        self.cause = cause
        self.sentence = sentence
    }
}

extension ClusterEvent {
    /// Creates an event from a code and its fields, and formats its text.
    public init(
        id: UInt64, time: WallTime, node: NodeID?, machine: VMName?, user: String?, severity: Severity, code: EventCode,
        fields: [String: String]
    ) {
        let text = EventText(code: code.rawValue, fields: fields)
        self.init(
            id: id, time: time, node: node, machine: machine, user: user, kind: code.kind, severity: severity,
            cause: text.cause(requestedBy: user), sentence: text.sentence)
        self.code = code.rawValue
        self.fields = fields
        changes = text.changes
    }

    /// The same event with other fields. An event without a known code stays as it is.
    package func replacingFields(with fields: [String: String]) -> ClusterEvent {
        guard let code = code.flatMap(EventCode.init) else { return self }
        return ClusterEvent(id: id, time: time, node: node, machine: machine, user: user, severity: severity, code: code, fields: fields)
    }

    /// Removes the changes that a user must not see, and the fields that contain any change.
    public mutating func hideChanges(where isHidden: (SettingChange) -> Bool) {
        guard let all = changes, all.contains(where: isHidden) else { return }
        changes = all.allSatisfy(isHidden) ? nil : all.filter { !isHidden($0) }
        fields = fields?.filter { key, _ in !SettingsComparison.fieldPrefixes.contains(where: key.hasPrefix) }
    }

    /// Reads both forms: with text, as the API sends it, and without, as the state stores it.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        id = try container.decode(UInt64.self, forKey: .id)
        time = try container.decode(WallTime.self, forKey: .time)
        node = try container.decodeIfPresent(NodeID.self, forKey: .node)
        machine = try container.decodeIfPresent(VMName.self, forKey: .machine)
        user = try container.decodeIfPresent(String.self, forKey: .user)
        kind = try container.decode(Kind.self, forKey: .kind)
        severity = try container.decode(Severity.self, forKey: .severity)
        code = try container.decodeIfPresent(String.self, forKey: .code)
        fields = try container.decodeIfPresent([String: String].self, forKey: .fields)
        if let code, !container.contains(.sentence) {
            let text = EventText(code: code, fields: fields ?? [:])
            cause = text.cause(requestedBy: user)
            sentence = text.sentence
            changes = text.changes
        } else {
            changes = try container.decodeIfPresent([SettingChange].self, forKey: .changes)
            cause = try container.decodeIfPresent(String.self, forKey: .cause)
            sentence = try container.decode(String.self, forKey: .sentence)
        }
    }

    /// An event as the state stores it: with either a code or text, never both.
    struct Replicated: Encodable {
        let event: ClusterEvent

        func encode(to encoder: any Encoder) throws {
            guard let code = event.code else { return try event.encode(to: encoder) }
            var container = encoder.container(keyedBy: ClusterEvent.CodingKeys.self)
            try container.encode(event.id, forKey: .id)
            try container.encode(event.time, forKey: .time)
            try container.encodeIfPresent(event.node, forKey: .node)
            try container.encodeIfPresent(event.machine, forKey: .machine)
            try container.encodeIfPresent(event.user, forKey: .user)
            try container.encode(event.kind, forKey: .kind)
            try container.encode(event.severity, forKey: .severity)
            try container.encode(code, forKey: .code)
            try container.encodeIfPresent(event.fields, forKey: .fields)
        }
    }
}
