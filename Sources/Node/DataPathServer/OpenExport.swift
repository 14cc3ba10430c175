import ClusterModel
import DataPath
import NBD

/// What all clients that have an export open share: the figures of what they read and write, and the copy that is made of it.
final class OpenExport {
    private(set) var figures: DataPathStatus.Export
    fileprivate var clientCount = 0
    /// The extents of all its clients, including the destinations of copies.
    fileprivate var extents: Set<Extent> = []
    /// Where writes go, too. It lives as long as somebody wants it, and what is under way for it.
    weak var copy: DiskCopy?
    /// Writes that are under way to the disk alone. A copy begins when there are none: else one of them might land where it has been already.
    private(set) var loneWriteCount = 0
    private var changeCount: UInt64 = 0
    /// The state in which the last successful flush was submitted.
    private var flushed: FlushState?

    private struct FlushState: Equatable {
        var unit: ObjectIdentifier
        var epoch: UInt64
        var changeCount: UInt64
    }

    fileprivate init(name: String) { figures = DataPathStatus.Export(name: name) }

    func noteRead(_ byteCount: UInt32) {
        figures.readCount += 1
        figures.readByteCount += UInt64(byteCount)
    }
    func noteWrite(_ byteCount: UInt32) {
        figures.writeCount += 1
        figures.writtenByteCount += UInt64(byteCount)
    }
    /// - Parameter copy: nil when nothing is copied any more.
    func note(_ copy: DataPathStatus.Export.Copy?) { figures.copy = copy }

    /// Makes the next flush reach the disk. Call it when a change ends, even with an error, and before the client gets the reply.
    func markDirty() { changeCount += 1 }

    /// Flushes the disk, unless an earlier flush covers all completed changes. SYNCHRONIZE CACHE also waits for the data of other VMs.
    func flush(_ unit: DiskUnit, of client: DiskRequest.Client, reply: @escaping (NBDError?) -> Void) {
        let state = unit.epoch.map { FlushState(unit: ObjectIdentifier(unit), epoch: $0, changeCount: changeCount) }
        if let state, state == flushed { return reply(nil) }
        unit.submit(
            DiskRequest(.flush, of: client, byteOffset: 0, byteCount: 0, isDurable: true) { [self] error in
                flushed = error == nil ? state : nil
                reply(error)
            })
    }

    func beginLoneWrite() { loneWriteCount += 1 }
    func endLoneWrite() {
        loneWriteCount -= 1
        if loneWriteCount == 0 { copy?.goOn() }
    }
}

/// The exports that are open, counted from when the first client opens one until nothing that a client asked for is under way.
final class OpenExports {
    private var exports: [String: OpenExport] = [:]

    /// - Returns: For the client to use until it calls ``close(_:)``. Several may have one export open.
    func open(_ name: String, extents: [Extent]) -> OpenExport {
        let one = exports[name] ?? OpenExport(name: name)
        one.clientCount += 1
        one.extents.formUnion(extents)
        // Another node or the node service may have written to the extents.
        one.markDirty()
        exports[name] = one
        return one
    }

    func close(_ one: OpenExport) {
        one.clientCount -= 1
        if one.clientCount == 0 { exports[one.figures.name] = nil }
    }

    var count: Int { exports.count }
    var figures: [DataPathStatus.Export] { exports.values.map(\.figures) }

    func contains(_ name: String) -> Bool { exports[name] != nil }

    func overlaps(_ extent: Extent) -> Bool {
        exports.values.contains { $0.extents.contains { $0.disk == extent.disk && $0.byteRange.overlaps(extent.byteRange) } }
    }
}

extension DataPathExport {
    /// Its own extents and those of its copy.
    var allExtents: [Extent] { extents + (copy ?? []) }
}
