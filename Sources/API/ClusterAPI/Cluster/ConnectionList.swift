import Foundation

/// The open TCP connections of a guest (decision 0122).
public struct ConnectionList: Hashable, Described {
    /// UUID of the VM.
    public var vm: UUID
    /// Ownership epoch of the node that recorded the list.
    public var epoch: UInt64
    /// Identifies the QEMU process that ran the guest.
    public var process: String
    /// Orders the lists of one epoch.
    public var sequence: UInt64
    /// Connections in a binary format, by adapter name.
    public var adapters: [String: Data]

    /// Creates a list.
    public init(vm: UUID, epoch: UInt64, process: String, sequence: UInt64, adapters: [String: Data]) {
        (self.vm, self.epoch, self.process, self.sequence, self.adapters) = (vm, epoch, process, sequence, adapters)
    }
}

/// The body of ``Endpoints/storeConnections``, and the reply of ``Endpoints/storedConnections``.
public struct ConnectionLists: Hashable, Described {
    /// At most one list for each VM.
    public var lists: [ConnectionList]

    /// Creates a message.
    public init(_ lists: [ConnectionList]) { self.lists = lists }
}
