/// A SCSI persistent reservation (Write Exclusive, Registrants Only) for storage that can only blocklist clients.
///
/// A client writes only after the stored table lists it. Every client that can still write is therefore in ``writers`` or ``revoked``.
/// The table is a stored format, and each change must be a compare-and-swap.
public struct ReservationTable: Hashable, Sendable, Codable {
    /// A client that may write.
    public struct Writer: Hashable, Sendable, Codable {
        public var address: String
        /// nil if the client is not registered. A reserved disk has no such writers.
        public var key: UInt64?
    }

    /// A request from one client.
    public enum Change: Hashable, Sendable {
        /// Requests write access without a registration.
        case join
        /// Sets the client's key; 0 unregisters. `replacing` is the expected key, 0 for none, or nil to skip that check.
        case register(UInt64, replacing: UInt64?)
        case reserve(key: UInt64)
        case release(key: UInt64)
        case clear(key: UInt64)
        case preempt(victim: UInt64, key: UInt64)
        /// Takes over the entry of the same session's previous client, unless that client was preempted.
        case replace(previous: String)
        /// Records that the fence of these addresses is complete.
        case retire([String])
    }

    /// The table does not permit a change.
    public struct Conflict: Error, Hashable {}

    /// The PRGENERATION counter (SPC-4 6.15.2).
    public private(set) var generation: UInt32 = 0
    public private(set) var writers: [Writer] = []
    /// The address of the reservation holder.
    public private(set) var holder: String?
    /// The addresses that lost write access, but can still write until all ``FenceStep``s are complete.
    public private(set) var revoked: [String] = []

    /// A table without registrations.
    public init() {}

    /// One key per registered client.
    public var keys: [UInt64] { writers.compactMap(\.key) }
    /// The key under which a client is registered.
    public func key(of address: String) -> UInt64? { writers.first { $0.address == address }?.key }
    /// Whether a client may start writes.
    public func permitsWrites(from address: String) -> Bool { writers.contains { $0.address == address } }

    /// The table after a client's request.
    ///
    /// If the result no longer lists that client, the client must complete its writes before it stores the result.
    public func applying(_ change: Change, from address: String) throws(Conflict) -> Self {
        guard !revoked.contains(address) else { throw Conflict() }
        var table = self
        try table.apply(change, from: address)
        return table
    }

    private mutating func apply(_ change: Change, from address: String) throws(Conflict) {
        let ownKey = key(of: address)
        switch change {
        case .join:
            if permitsWrites(from: address) { return }
            guard holder == nil else { throw Conflict() }
            writers.append(Writer(address: address))
        case .register(let key, let expected):
            guard expected == nil || expected == ownKey ?? 0 else { throw Conflict() }
            writers.removeAll { $0.address == address }
            if key != 0 { writers.append(Writer(address: address, key: key)) } else if holder == address { holder = nil }
            generation &+= 1
        case .reserve(let key):
            guard key == ownKey, holder == nil || holder == address else { throw Conflict() }
            holder = address
            revoke { $0.key == nil }
        case .release(let key):
            guard key == ownKey else { throw Conflict() }
            if holder == address { holder = nil }
        case .clear(let key):
            guard key == ownKey else { throw Conflict() }
            // The clients stay listed, because they can continue to write.
            writers = writers.map { Writer(address: $0.address) }
            holder = nil
            generation &+= 1
        case .preempt(let victim, let key):
            guard key == ownKey, keys.contains(victim) else { throw Conflict() }
            if holder.flatMap(self.key(of:)) == victim { holder = address }
            revoke { $0.key == victim && $0.address != address }
            generation &+= 1
        case .replace(let previous):
            guard let index = writers.firstIndex(where: { $0.address == previous }) else { return }
            writers[index].address = address
            if holder == previous { holder = address }
            revoked.append(previous)
        case .retire(let addresses):
            revoked.removeAll(where: addresses.contains)
        }
    }

    private mutating func revoke(where isVictim: (Writer) -> Bool) {
        revoked += writers.filter(isVictim).map(\.address)
        writers.removeAll(where: isVictim)
    }
}
