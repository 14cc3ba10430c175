import ClusterAPI
import ClusterModel

/// How busy a node and its machines are, worked out from one sample after the other.
struct LoadAccount: Sendable {
    /// What a machine used since its QEMU was started.
    struct Machine: Sendable {
        var processID: Int32
        var residentBytes: UInt64
        var counts: UsageCounts
    }
    private(set) var load: NodeLoad
    private(set) var machines: [VMName: Machine] = [:]
    private(set) var last: LoadSample
    /// The minute that is not over yet began with this one.
    private var minute: LoadSample

    init(of node: NodeName, _ first: LoadSample) {
        load = NodeLoad(node: node, cpu: 0, memoryBytes: 0, memoryUsedBytes: 0, history: [], machines: [])
        load.cpuCount = KernelCounters.cpuCount
        (last, minute) = (first, first)
        add(first)
    }

    mutating func add(_ sample: LoadSample) {
        let seconds = (sample.time - last.time) / .seconds(1)
        load.cpu = Self.share(from: last.processors, to: sample.processors) ?? load.cpu
        load.memoryBytes = sample.memoryBytes
        load.memoryUsedBytes = sample.memoryBytes - min(sample.memoryAvailableBytes, sample.memoryBytes)
        if sample.time - minute.time >= .seconds(60) {
            load.history = (load.history + [Self.share(from: minute.processors, to: sample.processors) ?? load.cpu]).suffix(60)
            minute = sample
        }
        var machines: [VMName: Machine] = [:]
        load.machines = sample.machines.map { one in
            let name = one.definition.name
            let machine = Self.machine(one, after: self.machines[name])
            machines[name] = machine
            var load = Self.load(of: one.definition, machine.counts.added, in: seconds)
            load.memoryUsedBytes = one.usedMemoryBytes
            return load
        }.sorted { $0.name < $1.name }
        self.machines = machines
        last = sample
    }

    /// Another QEMU is another count: what it used before it was seen is in no rate.
    private static func machine(_ sample: LoadSample.Machine, after before: Machine?) -> Machine {
        guard var machine = before, machine.processID == sample.processID else {
            return Machine(processID: sample.processID, residentBytes: sample.residentBytes, counts: UsageCounts(sample.counts))
        }
        machine.residentBytes = sample.residentBytes
        machine.counts.add(sample.counts)
        return machine
    }

    private static func load(of machine: VMDefinition, _ added: [UsageCounts.Figure: UInt64], in seconds: Double) -> MachineLoad {
        func perSecond(_ figure: UsageCounts.Figure) -> Double { seconds > 0 ? Double(added[figure] ?? 0) / seconds : 0 }
        func bytes(_ figure: UsageCounts.Figure) -> UInt64 { UInt64(perSecond(figure)) }
        // QEMU's own threads may take more than what the vCPUs leave.
        let cpu = perSecond(.processorTicks) / KernelCounters.ticksPerSecond / Double(max(machine.vcpus, 1))
        return MachineLoad(
            name: machine.name, cpu: rounded(min(cpu, 1)), readBytesPerSecond: bytes(.readBytes), writeBytesPerSecond: bytes(.writtenBytes),
            receivedBytesPerSecond: bytes(.receivedBytes), sentBytesPerSecond: bytes(.sentBytes))
    }

    /// The part of the time between that the processors were busy; nil when no time passed.
    private static func share(from first: KernelCounters.Processors, to second: KernelCounters.Processors) -> Double? {
        // The kernel's idle time may go back a little (proc(5), iowait).
        let busy = second.busy - min(first.busy, second.busy)
        let idle = second.idle - min(first.idle, second.idle)
        return busy + idle > 0 ? rounded(Double(busy) / Double(busy + idle)) : nil
    }

    /// More digits say nothing, and sixty of them cross the network every two seconds.
    private static func rounded(_ share: Double) -> Double { (share * 1_000).rounded() / 1_000 }
}
