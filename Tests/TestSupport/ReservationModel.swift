/// The persistent reservations of an in-memory disk (SPC-4 5.13), of the type Write Exclusive, Registrants Only.
///
/// It shares no code with the product's reservations, so that tests can check them against it.
public struct ReservationModel<Session: Equatable & Sendable, Key: Equatable & Sendable>: Sendable {
    /// In the order of registration.
    public private(set) var registrations: [(session: Session, key: Key)] = []
    /// The session that holds the reservation. A faulty disk can set it directly.
    public var holder: Session?

    public init() {}

    public var keys: [Key] { registrations.map(\.key) }
    public var holderKey: Key? { holder.flatMap(key) }
    public func key(of session: Session) -> Key? { registrations.first { $0.session == session }?.key }
    public func permitsWrites(from session: Session) -> Bool { holder == nil || key(of: session) != nil }

    /// Sets the key of a session. nil removes its registration, and releases its reservation.
    public mutating func register(_ session: Session, _ key: Key?) {
        registrations.removeAll { $0.session == session }
        if let key { registrations.append((session, key)) } else if holder == session { holder = nil }
    }

    /// Returns false for a reservation conflict, like ``release(_:)`` and ``preempt(_:victim:)``.
    public mutating func reserve(_ session: Session) -> Bool {
        guard key(of: session) != nil, holder == nil || holder == session else { return false }
        holder = session
        return true
    }

    public mutating func release(_ session: Session) -> Bool {
        guard key(of: session) != nil else { return false }
        if holder == session { holder = nil }
        return true
    }

    /// Removes the other sessions that have the victim's key, and takes over its reservation.
    public mutating func preempt(_ session: Session, victim: Key) -> Bool {
        guard key(of: session) != nil, keys.contains(victim) else { return false }
        if holderKey == victim { holder = session }
        registrations.removeAll { $0.key == victim && $0.session != session }
        return true
    }
}
