import ClusterModel
import DataPath
import Foundation
import NodeHost
import VMRuntime

/// What was counted for a node and its machines until one moment.
struct LoadSample: Sendable {
    var time: ContinuousClock.Instant
    var processors: KernelCounters.Processors
    var memoryBytes: UInt64
    var memoryAvailableBytes: UInt64
    var machines: [Machine]

    struct Machine: Sendable {
        var definition: VMDefinition
        var processID: Int32
        var residentBytes: UInt64
        var counts: [UsageCounts.Counter: UInt64]
        var guestMemoryBytes: UInt64?

        /// The usage that the guest reports, or else the host memory of its QEMU, up to the size of the VM.
        var usedMemoryBytes: UInt64 { guestMemoryBytes ?? min(residentBytes, UInt64(definition.memoryMiB) << 20) }
    }
}

extension LoadSample {
    /// Reads it now.
    ///
    /// - Parameter exports: What the data path counted; nil where it does not.
    /// - Throws: When /proc does not say what it does on every Linux. A machine that has ended is left out.
    static func take(_ machines: [MeasuredMachine], _ exports: [DataPathStatus.Export]?) throws -> LoadSample {
        let memory = try HostFacts.memoryBytes()
        guard let processors = KernelCounters.processors(in: try HostFacts.text(of: "/proc/stat")) else {
            throw CocoaError(.fileReadCorruptFile, userInfo: [NSDebugDescriptionErrorKey: "/proc/stat has no cpu line"])
        }
        let interfaces = KernelCounters.interfaces(in: try HostFacts.text(of: "/proc/net/dev"))
        let exports = exports.map { Dictionary(grouping: $0) { DataPathFolder.machine(ofExport: $0.name) } }
        return LoadSample(
            time: .now, processors: processors, memoryBytes: memory.total, memoryAvailableBytes: memory.available,
            machines: machines.compactMap { machine in
                // Its process may have ended since.
                guard let text = try? HostFacts.text(of: "/proc/\(machine.processID)/stat"), let process = KernelCounters.process(in: text)
                else {
                    return nil
                }
                var counts = [UsageCounts.Counter(figure: .processorTicks, place: ""): process.ticks]
                for tap in machine.definition.taps.values {
                    guard let bytes = interfaces[tap] else { continue }
                    // What the host sends into a tap is what the guest receives.
                    counts[.init(figure: .receivedBytes, place: tap)] = bytes.sent
                    counts[.init(figure: .sentBytes, place: tap)] = bytes.received
                }
                for export in exports?[machine.definition.id] ?? [] { counts.merge(export.counts) { $1 } }
                let shared = machine.definition.hasSharedMemory == true ? HostFacts.residentBytes(of: machine.processID) : nil
                return Machine(
                    definition: machine.definition, processID: machine.processID, residentBytes: shared ?? process.residentBytes,
                    counts: counts,
                    guestMemoryBytes: machine.guestMemoryBytes)
            })
    }
}

extension DataPathStatus.Export {
    fileprivate var counts: [UsageCounts.Counter: UInt64] {
        let figures: [(UsageCounts.Figure, UInt64)] = [
            (.reads, readCount), (.readBytes, readByteCount), (.writes, writeCount), (.writtenBytes, writtenByteCount),
        ]
        return Dictionary(uniqueKeysWithValues: figures.map { (UsageCounts.Counter(figure: $0.0, place: name), $0.1) })
    }
}
