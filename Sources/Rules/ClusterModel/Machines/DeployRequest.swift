/// A request to create VMs from a template. Omitted settings come from the template.
public struct DeployRequest: Hashable, Sendable, Codable {
    /// The maximum number of VMs in one request.
    public static let maximumVMs = 500

    /// 1 to 500 VMs, in the order of their creation. If a creation fails or is canceled, the VMs before it remain.
    public var vms: [DeployedVM]
    /// Account for the SSH keys and the password. Absent settings come from the template.
    public var user: String?
    /// Password hash in crypt(5) format.
    public var passwordHash: String?
    /// Public SSH keys for all VMs, in addition to those of the template.
    public var sshKeys: [String]?
    /// Replaces the user data of the template.
    public var userData: String?
    /// Default gateways for static addresses, at most one for each IP version.
    public var gateways: [IPNetwork]?
    /// The DNS servers.
    public var nameservers: [IPNetwork]?
    /// The DNS search domains.
    public var searchDomains: [String]?
    /// Connection of the first adapter: a bridge, or network:NAME.
    public var network: String?
    /// The memory of each VM.
    public var memoryMiB: Int?
    /// The vCPUs of each VM.
    public var vcpus: Int?
    /// Size of the first disk. It cannot be smaller than in the template.
    public var diskByteCount: UInt64?
    /// Replaces the tags of the template.
    public var tags: [MachineTag]?
    /// Volume label. Absent for the volume with the most free space.
    public var volume: String?
    /// Start each VM after its creation.
    public var start: Bool?

    /// Creates a request that overrides no settings.
    public init(vms: [DeployedVM]) { self.vms = vms }
}

/// The individual settings of one VM in a ``DeployRequest``.
public struct DeployedVM: Hashable, Sendable, Codable {
    /// VM name and host name.
    public var name: VMName
    /// The name as typed. You can also send it in name.
    public var displayName: DisplayName?
    /// Static addresses of the first adapter, such as 192.0.2.11/24. Absent for DHCP.
    public var addresses: [IPNetwork]?
    /// Additional public SSH keys for this VM.
    public var sshKeys: [String]?

    /// Describes a VM.
    public init(name: VMName, addresses: [IPNetwork]? = nil, sshKeys: [String]? = nil) {
        (self.name, self.addresses, self.sshKeys) = (name, addresses, sshKeys)
    }

    /// Returns numbered names: `web` gives `web1`, `web2`, and `web09` gives `web09`, `web10`.
    public static func names(from first: SpelledName<VMName>, count: Int) throws -> [SpelledName<VMName>] {
        let text = first.description
        let width = text.reversed().prefix(9).prefix { $0.isASCII && $0.isNumber }.count
        let stem = String(text.dropLast(width))
        let start = Int(text.suffix(width)) ?? 1
        return try (start..<start + count).map { number in
            let digits = String(number)
            return try SpelledName(stem + String(repeating: "0", count: max(width - digits.count, 0)) + digits)
        }
    }
}
