/// The `acceleration` setting of `node.yaml`.
public enum AccelerationSetting: Hashable, Sendable, CaseIterable, WrittenAsText {
    /// Always use KVM. The node accepts no VMs while KVM does not work.
    case kvm
    /// Always use emulation.
    case tcg
    /// Use KVM if it works, and emulation on a host that has never run KVM.
    case auto

    /// Parses the setting in any letter case.
    public init?(_ text: String) {
        guard let setting = Self.allCases.first(where: { $0.description == text.lowercased() }) else { return nil }
        self = setting
    }

    public static var mistake: String { "is not a valid acceleration. Use kvm, tcg or auto." }
    public var description: String {
        switch self {
        case .kvm: "kvm"
        case .tcg: "tcg"
        case .auto: "auto"
        }
    }

    /// Whether a failure of KVM takes the node out of service instead of selecting emulation.
    ///
    /// - Parameter hasRunKVM: Whether KVM has worked on this host before. If so, a failure is a fault and not a property of the host.
    public func requiresKVM(hasRunKVM: Bool) -> Bool { self == .kvm || self == .auto && hasRunKVM }
}
