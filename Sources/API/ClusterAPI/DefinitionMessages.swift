import ClusterModel

/// The password of a guest account.
public struct GuestPasswordRequest: Hashable, Described {
    /// 1 to 256 bytes, without control characters. The node does not store or log it.
    public var password: Secret

    public init(password: Secret) { self.password = password }
}

/// The hash of a guest password.
public struct GuestPasswordHash: Hashable, Described, OfNoOtherMachine {
    /// A salted hash in crypt(5) format, for `cloudInit.passwordHash`.
    public var passwordHash: String

    public init(passwordHash: String) { self.passwordHash = passwordHash }
}

/// Whether the nodes could start a VM with a proposed definition.
public struct StartOutlook: Hashable, Described, OfNoOtherMachine {
    /// Why no node can start the VM, and what to do. Absent if a node can start it.
    public var warning: String?
    /// Limits that the VM has because of its PCI and USB devices. Absent without such devices.
    public var notes: [String]?

    public init(warning: String?, notes: [String]? = nil) { (self.warning, self.notes) = (warning, notes) }
}

/// What a change of a VM definition would do.
public struct DefinitionPreview: Hashable, Described, OfNoOtherMachine {
    /// One line for each changed setting, with its new and its current value.
    public var changes: [String]
    /// Whether a part of the definition takes effect only at the next start.
    public var needsRestart: Bool

    /// Creates a preview.
    public init(changes: [String], needsRestart: Bool) { (self.changes, self.needsRestart) = (changes, needsRestart) }
}
