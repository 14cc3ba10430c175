/// The steps that stop the clients in ``ReservationTable/revoked`` from writing, in order.
///
/// Any client can run them, and repeat them from the start after an interruption.
public enum FenceStep: CaseIterable, Sendable {
    /// Adds the addresses to Ceph's blocklist. An OSD with an older map still accepts their writes.
    case blocklist
    /// Fetches the latest OSD map and reads from every placement group. A group responds only when it has that map.
    case barrier
    /// Removes the addresses from the table.
    case retire
}
