import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

@testable import ClusterTesting

/// What stands in the ownership slots of a lab's volume, read from the SAN's own file: by another way than the nodes do.
///
/// `Sources/SharedDisks/Volume/VolumeLayout.swift` describes where, `OwnershipCopy.swift` what.
enum VolumeRecords {
    /// - Returns: Who owns which machine, by the index of the slot.
    static func read(_ lab: Lab, lun: Int = 2) throws -> [Int: OwnershipRecord] {
        guard let file = FileHandle(forReadingAtPath: try lab.backingFile(lun: lun)) else { throw Unexpected("LUN \(lun) has no file.") }
        defer { try? file.close() }
        try file.seek(toOffset: 2 << 20)
        let bytes = [UInt8](try file.read(upToCount: 1_024 * 2 * 4_096) ?? Data())
        var records: [Int: OwnershipRecord] = [:]
        for slot in 0..<bytes.count / 8_192 {
            let copies = [0, 4_096].map { Copy(bytes[(slot * 8_192 + $0)...].prefix(512)) }
            let newest = copies.compactMap(\.self).max { $0.epoch < $1.epoch }
            if let newest, let record = newest.record { records[slot] = record }
        }
        return records
    }

    private struct Copy {
        var epoch: UInt64
        /// Nil when the slot was given back.
        var record: OwnershipRecord?

        init?(_ bytes: ArraySlice<UInt8>) {
            let bytes = Array(bytes)
            func number(_ offset: Int, _ count: Int) -> UInt64 { bytes[offset..<offset + count].reduce(0) { $0 << 8 | UInt64($1) } }
            guard bytes.count == 512, bytes.starts(with: Array("APUSOWN1".utf8)) else { return nil }
            epoch = number(56, 8)
            guard number(12, 4) == 1 else { return }
            let name = String(decoding: bytes[68..<68 + Int(number(64, 4))], as: UTF8.self)
            let id = bytes[40..<56].withUnsafeBytes { $0.loadUnaligned(as: uuid_t.self) }
            record = OwnershipRecord(vmID: UUID(uuid: id), owner: NodeName(unchecked: name), epoch: epoch)
        }
    }
}

extension ClusterStage {
    /// What disagrees between the configuration, the partition table, the ownership records and the QEMUs; empty when all is well.
    func disagreements() async throws -> [String] {
        var found: [String] = []
        let machines = try await client(of: nodes[0]).waiting(.seconds(10)).machines()
        for node in nodes.dropFirst() {
            let theirs = try await client(of: node).waiting(.seconds(10)).machines()
            let lines = [machines, theirs].map { $0.map { "\($0.machine.name) \($0.state) \($0.owner?.rawValue ?? "-") \($0.epoch)" } }
            if lines[0] != lines[1] { found.append("\(nodes[0]) says \(lines[0]), \(node) \(lines[1])") }
        }
        for machine in machines where machine.machine.isIncomplete {
            found.append("\(machine.machine.name) is incomplete: \(machine.note ?? "")")
        }

        let table = try await client(of: nodes[0]).waiting(.seconds(10)).disks().flatMap(\.extents)
            .sorted { $0.extent.byteOffset < $1.extent.byteOffset }
        for (one, next) in zip(table, table.dropFirst()) where one.extent.byteOffset + one.extent.byteCount > next.extent.byteOffset {
            found.append("\(one) and \(next) share blocks")
        }
        // Deleted machines keep their room until somebody needs it.
        let deleted = try await client(of: nodes[0]).waiting(.seconds(10)).call(Endpoints.deletedMachines)
        let kept = deleted.flatMap { machine in
            machine.definition.disks.map { "\(VirtualMachine.extentName(machine.definition.name, $0.name)) \($0.byteCount)" }
        }
        let extents = Set(machines.flatMap(\.machine.namedExtents))
        let others = table.filter { !extents.contains($0) }
        if !extents.isSubset(of: table) || others.map({ "\($0.name) \($0.extent.byteCount)" }).sorted() != kept.sorted() {
            found.append("the partition table has \(table.map(\.name)), the machines \(extents.map(\.name)), deleted ones \(kept)")
        }

        let records = try VolumeRecords.read(lab)
        for machine in machines {
            let record = records[machine.machine.ownershipSlot.index]
            if record?.vmID != machine.machine.definition.id || record?.owner != machine.owner || record?.epoch != machine.epoch {
                found.append(
                    "\(machine.machine.name) is \(machine.owner?.rawValue ?? "-")'s under \(machine.epoch), its record says \(String(describing: record))"
                )
            }
            for node in lab.nodes {
                let count = node.processes(of: machine.machine.definition.id).count
                let expected = machine.owner == node.name && machine.state == .running ? 1 : 0
                if count != expected {
                    found.append(
                        "\(machine.machine.name), \(machine.state), has \(count) QEMUs on \(node.name): \(machine.note ?? "no note")")
                }
            }
        }
        if records.count != machines.count + deleted.count {
            found.append("\(records.count) ownership records, \(machines.count) machines and \(deleted.count) deleted ones")
        }
        return found
    }

    /// Waits until all of that agrees.
    func agree(within seconds: Double = 60) async throws {
        var last: [String] = []
        let isSo = try await eventually(within: seconds, every: 500) {
            do { last = try await disagreements() } catch { last = ["\(error)"] }
            return last.isEmpty
        }
        if !isSo { throw Unexpected(last.joined(separator: "\n")) }
    }
}
