/// A request to create VMs from a template. Omitted settings come from the template.
public struct DeployRequest: Hashable, Sendable, Codable {
    /// The maximum number of VMs in one request.
    public static let maximumVMs = 500

    /// The VMs, in the order of their creation.
    public var vms: [DeployedVM]
    /// The account for the SSH keys and the password.
    public var user: String?
    /// The password of the account, in crypt(5) format.
    public var passwordHash: String?
    /// Public keys for all VMs, in addition to those of the template.
    public var sshKeys: [String]?
    /// Replaces the template's user data.
    public var userData: String?
    /// The default gateways of the VMs with static addresses, at most one for each IP version.
    public var gateways: [IPNetwork]?
    /// The DNS servers.
    public var nameservers: [IPNetwork]?
    /// The DNS search domains.
    public var searchDomains: [String]?
    /// The ``VMInterface/link`` of the first adapter.
    public var network: String?
    /// The memory of each VM.
    public var memoryMiB: Int?
    /// The vCPUs of each VM.
    public var vcpus: Int?
    /// The size of the first disk.
    public var diskByteCount: UInt64?
    /// Replaces the template's tags.
    public var tags: [MachineTag]?
    /// The label of the volume; nil for the one with the most free space.
    public var volume: String?
    /// Whether to start each VM after its creation.
    public var start: Bool?

    /// Creates a request that overrides no settings.
    public init(vms: [DeployedVM]) { self.vms = vms }
}

/// The individual settings of one VM in a ``DeployRequest``.
public struct DeployedVM: Hashable, Sendable, Codable {
    /// The name of the VM, which is also its host name.
    public var name: VMName
    /// The static addresses of the first adapter, with their prefix lengths; nil for DHCP.
    public var addresses: [IPNetwork]?
    /// Additional public keys for this VM.
    public var sshKeys: [String]?

    /// Describes a VM.
    public init(name: VMName, addresses: [IPNetwork]? = nil, sshKeys: [String]? = nil) {
        (self.name, self.addresses, self.sshKeys) = (name, addresses, sshKeys)
    }

    /// Returns numbered names: `web` gives `web1`, `web2`, and `web09` gives `web09`, `web10`.
    public static func names(from first: VMName, count: Int) throws -> [VMName] {
        let width = first.rawValue.reversed().prefix(9).prefix(while: \.isNumber).count
        let stem = String(first.rawValue.dropLast(width))
        let start = Int(first.rawValue.suffix(width)) ?? 1
        return try (start..<start + count).map { number in
            let digits = String(number)
            return try VMName(stem + String(repeating: "0", count: max(width - digits.count, 0)) + digits)
        }
    }
}
