/// A protection of a VM that a request can lower only if it names the loss (decision 0130).
public enum Protection: String, Hashable, Sendable, Codable, OrderedCases {
    case filters, firewall, encryption
    case secureBoot = "secure-boot"
    case tpm, backup
    /// One of several backup plans. Another plan still includes the VM.
    case backupPlan = "backup-plan"
    case replica, failover
    /// The history of a replica, which a move to its site ends.
    case recoveryPoints = "recovery-points"
    /// The reset that clears a PCI device before the next VM gets it.
    case deviceReset = "device-reset"
}

/// A protection that a change lowers for one VM.
public struct ProtectionLoss: Hashable, Sendable, Codable {
    /// Name of the VM before the change. Absent if the loss concerns every VM that uses a device.
    public var vm: VMName?
    /// The name by which a request accepts the loss.
    public var protection: Protection
    /// The key of `apus vm set` that controls the protection, such as macFilter.lan. Absent if the loss is a side effect.
    public var setting: String?
    /// Description of the loss.
    public var message: String

    /// Describes a loss.
    public init(_ vm: VMName?, _ protection: Protection, setting: String? = nil, _ message: String) {
        (self.vm, self.protection, self.setting, self.message) = (vm, protection, setting, message)
    }
}

extension [ProtectionLoss] {
    /// The messages of the first losses of each protection, and the number of the others.
    public var summary: [String] {
        let limit = 10
        return Dictionary(grouping: self, by: \.protection).sorted { $0.key < $1.key }.flatMap { protection, losses -> [String] in
            let rest =
                losses.count > limit ? ["The change has \(losses.count - limit) more losses of the kind \(protection.rawValue)."] : []
            return losses.prefix(limit).map(\.message) + rest
        }
    }

    /// The option that accepts all these losses.
    public var acceptanceOption: String {
        "--accept-loss " + Set(map(\.protection)).sorted().map(\.rawValue).joined(separator: ",")
    }

    /// The error message for a request that has not accepted these losses.
    public var refusal: String {
        let lines = ["The request lowers the protection of VMs, so nothing was changed."] + summary.map { "  " + $0 }
        return (lines + ["To accept this, repeat it with \(acceptanceOption)."]).joined(separator: "\n")
    }
}

/// The losses that a request names.
public struct LossConsent: Hashable, Sendable, Codable {
    /// The protections whose loss the request accepts.
    public var accepted: [Protection]
    /// The values of ``ProtectionLoss/setting`` that the request sets. Only a request for a single VM has any.
    public var settings: [String] = []
    /// The VMs that a later step of the request deletes.
    public var deletedVMs: [VMName] = []

    /// Accepts the loss of some protections.
    public init(accepting accepted: [Protection] = []) { self.accepted = accepted }

    /// Whether the request accepts every loss of a protection.
    public func accepts(_ protection: Protection) -> Bool {
        accepted.contains(protection) || protection == .backupPlan && accepted.contains(.backup)
    }

    /// The losses that the request does not name.
    public func unaccepted(among losses: [ProtectionLoss]) -> [ProtectionLoss] {
        let deleted = Set(deletedVMs)
        return losses.filter { !accepts($0.protection) && $0.setting.map(settings.contains) != true && $0.vm.map(deleted.contains) != true }
    }
}
