import DataPath
import SCSI

/// Looks whether this node is still registered at a disk. A guest that only reads meets no conflict, since the reservation leaves reads open.
final class KeyCheck {
    let client = DiskRequest.Client()
    private var next: ContinuousClock.Instant?
    private var openCount = 0

    /// Asks twice a second. A disk that is slow is not given ever more to do; and where a reset has ended a question without a word, the next one
    /// comes soon and is told.
    func goOn(at unit: DiskUnit, _ now: ContinuousClock.Instant) {
        guard unit.gate == .served, unit.openCount > 0, let key = unit.facts?.key, next.map({ now >= $0 }) ?? true else { return }
        next = now + .milliseconds(500 << min(openCount, 7))
        openCount += 1
        let memory = DiskMemory(byteCount: 8_192)
        memory.bytes.initializeMemory(as: UInt8.self, repeating: 0)
        unit.submit(
            DiskRequest(.keys, of: client, byteOffset: 0, byteCount: memory.bytes.count, isDurable: false, memory: memory) {
                [self, unowned unit] error in
                openCount -= 1
                // Another key may have taken its place while this was asked.
                guard error == nil, unit.facts?.key == key, let found = try? RegisteredKeys(parsing: [UInt8](memory.bytes)),
                    !found.isTruncated,
                    !found.keys.contains(ReservationKey(rawValue: key))
                else { return }
                unit.refuse("the registration of this node was removed: another node fenced this node")
            })
    }
}
