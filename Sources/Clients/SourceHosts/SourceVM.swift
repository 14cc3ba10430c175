import Foundation

/// A VM on a libvirt or Proxmox VE host.
public struct SourceVM: Hashable, Sendable {
    /// The power state.
    public enum State: String, Sendable {
        case off, running
        /// The memory is saved, so the disks alone are not consistent.
        case suspended
    }

    public let host: SourceHost
    /// The name of the VM, or its Proxmox VE ID.
    public let name: String

    /// The VM as a URL, such as `ssh://root@old/web`.
    public var address: String { host.address + "/" + (name.addingPercentEncoding(withAllowedCharacters: .urlPathAllowed) ?? name) }

    public init(host: SourceHost, name: String) {
        self.host = host
        self.name = name
    }

    /// Parses `ssh://[USER@]HOST[:PORT]/VM`. The result is nil if the text does not start with `ssh://`.
    public init?(_ address: String, access: SourceHost.Access) throws(SourceError) {
        guard address.lowercased().hasPrefix("ssh://") else { return nil }
        let parts = address.dropFirst(6).split(separator: "/", maxSplits: 1).map(String.init)
        guard parts.count == 2, let host = try? SourceHost(parts[0], access: access) else {
            throw SourceError(.invalidAddress, "Invalid address \(address). Specify a host and a VM, such as ssh://root@oldhost/web1.")
        }
        self.init(host: host, name: parts[1].removingPercentEncoding ?? parts[1])
    }
}
