import ClusterModel

/// The VMs, networks, rule sets, device mappings and backup plans that a set of configuration files describes.
public struct Manifest: Sendable {
    /// The VMs, in the order of the files.
    public var vms: [DesiredVM] = []
    /// The networks, in the order of the files.
    public var networks: [Desired<NetworkName, ClusterNetwork>] = []
    /// The firewall rule sets, in the order of the files.
    public var ruleSets: [Desired<RuleSetName, FirewallRuleSet>] = []
    /// The device mappings, in the order of the files.
    public var deviceMappings: [Desired<DeviceMappingName, DeviceMapping>] = []
    /// The backup plans. A plan whose document omits the time zone has an empty one.
    public var backupPlans: [Desired<BackupPlanName, BackupPlan>] = []

    /// Creates an empty manifest.
    public init() {}
}

/// A network, rule set, device mapping or backup plan as a document describes it.
public struct Desired<Name: OperatorName, Value: Sendable>: Sendable {
    package var name: Name
    /// nil if the object must not exist.
    package var value: Value?
    package var source: DocumentSource

    package init(name: Name, value: Value?, source: DocumentSource) {
        self.name = name
        self.value = value
        self.source = source
    }
}

/// A VM as a document describes it.
public struct DesiredVM: Sendable {
    package enum State: String, Sendable, CaseIterable { case present, running, stopped, absent }

    package var name: VMName
    package var source: DocumentSource
    package var state = State.present
    /// Omitted fields have their defaults. nil if the document sets only the state or the policy.
    package var definition: VMDefinition?
    /// nil keeps the current policy.
    package var policy: MachinePolicy?
    /// The volume of a new VM.
    package var volume: String?
    /// The source images of a new VM, by disk name.
    package var images: [String: String] = [:]
    /// The template whose disks a new VM copies.
    package var template: VMName?

    package init(name: VMName, source: DocumentSource) {
        self.name = name
        self.source = source
    }
}

/// The location of a YAML document and of its fields.
public struct DocumentSource: Hashable, Sendable {
    private let file: String
    private let lines: [String: Int]

    /// - Parameter lines: The line of each field by its path, such as `disks[0].size`. The empty path is the document itself.
    public init(file: String, lines: [String: Int]) {
        self.file = file
        self.lines = lines
    }

    /// Whether the document contains a field.
    public func has(_ field: String) -> Bool { lines[field] != nil }

    /// `FILE:LINE` of a field. An omitted field has the line of its parent.
    public func location(of field: String = "") -> String {
        if let line = lines[field] { return "\(file):\(line)" }
        return field.isEmpty ? file : location(of: field.lastIndex(of: ".").map { String(field[..<$0]) } ?? "")
    }

    /// Formats an error as `FILE:LINE: FIELD: MESSAGE`.
    public func describe(_ message: String, at field: String = "") -> String {
        "\(location(of: field)): \(field.isEmpty ? "" : field + ": ")\(message)"
    }
}
