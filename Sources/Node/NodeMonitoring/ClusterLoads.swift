import ClusterAPI
import ClusterModel
import DataPath
import Executors
import Foundation
import NodeContext
import NodeStorage
import VMRuntime

/// How busy this node is, and what the others say of themselves.
actor ClusterLoads: NodeComponent {
    nonisolated let environment: NodeEnvironment
    private let machines: MachineService
    private let storage: StorageAccess
    private let meter: LoadMeter
    private let archive: LoadArchive
    private var means = LoadMeans(at: Date())
    /// The memory usage of VMs has its own file, because the format holds only three values per object.
    private let memoryArchive: LoadArchive
    private var memoryMeans = LoadMeans(at: Date())
    /// When the nodes were asked last, and what they answered.
    private var asked: (at: ContinuousClock.Instant, answers: Task<[NodeLoad], Never>)?

    init(environment: NodeEnvironment, machines: MachineService, storage: StorageAccess) {
        self.environment = environment
        self.machines = machines
        self.storage = storage
        meter = LoadMeter(of: environment.configuration.node)
        archive = LoadArchive(path: environment.configuration.directories.state + "/load", logger: environment.logger)
        memoryArchive = LoadArchive(path: environment.configuration.directories.state + "/load-memory", logger: environment.logger)
    }

    func own() async throws(APIError) -> LoadAccount {
        do { return try await meter.account() } catch { throw translate(error, while: "Measuring the load") }
    }

    /// The load of every node that answers, sorted by name. However many ask, each node is asked once in two seconds at most.
    ///
    /// It takes two seconds when a node does not answer.
    func all() async -> [NodeLoad] {
        if let asked, ContinuousClock.now - asked.at < LoadMeter.interval { return await asked.answers.value }
        let answers = Task {
            var all = Array(await peers.answers { (peer) async throws(APIError) in try await peer.call(Endpoints.load) }.values)
            // Of one that has only just begun nothing is known yet.
            if let own = try? await own().load { all.append(own) }
            return all.sorted { $0.node < $1.node }
        }
        asked = (.now, answers)
        return await answers.value
    }

    /// Until cancelled.
    func measureForever() async {
        for await _ in ticks(every: LoadMeter.interval, startsNow: true) {
            await meter.measure(machines.measuredMachines, storage.status?.exports)
            await keep()
        }
        await archive.record(means.values, at: Date())
        await memoryArchive.record(memoryMeans.values, at: Date())
    }

    private func keep() async {
        guard let account = try? await meter.account() else { return }
        let now = Date()
        if LoadArchive.fine.step(at: now) != means.step {
            var ended = (means, Date(timeIntervalSince1970: Double(means.step * LoadArchive.fine.stepSeconds)))
            means = LoadMeans(at: now)
            for (id, values) in await registry.state?.taken ?? [:] { ended.0.add(values, of: id) }
            await archive.record(ended.0.values, at: ended.1)
            await memoryArchive.record(memoryMeans.values, at: ended.1)
            memoryMeans = LoadMeans(at: now)
        }
        means.add(account)
        for vm in account.last.machines { memoryMeans.add([Double(vm.usedMemoryBytes)], of: vm.definition.id) }
    }

    /// What this node measured itself.
    ///
    /// - Parameter id: Of a machine, a volume or the cluster; or ``LoadMeans/node``.
    func history(of id: UUID, hours: Int, _ figures: [LoadHistory.Figure]) async -> LoadHistory {
        let ring = hours <= LoadArchive.fine.count * LoadArchive.fine.stepSeconds / 3_600 ? LoadArchive.fine : LoadArchive.coarse
        // The newest step is not over.
        let end = Date() - Double(LoadArchive.fine.stepSeconds)
        let count = min(max(hours * 3_600 / ring.stepSeconds, 1), ring.count)
        var values = await archive.values(of: id, from: ring, until: end).suffix(count).map { $0 ?? [] }
        if figures.count > LoadArchive.valueCount {
            let memory = await memoryArchive.values(of: id, from: ring, until: end).suffix(count)
            for (step, used) in memory.enumerated() where !values[step].isEmpty { values[step] += used ?? [] }
        }
        return LoadHistory(
            beginsAt: Date(timeIntervalSince1970: Double((ring.step(at: end) - count + 1) * ring.stepSeconds)),
            stepSeconds: ring.stepSeconds,
            curves: figures.enumerated().map { number, figure in
                .init(figure: figure, values: values.map { number < $0.count ? Self.rounded($0[number]) : LoadHistory.Curve.unknown })
            })
    }

    /// More digits say nothing, and there are a thousand of them.
    private static func rounded(_ value: Double) -> Double { value < 10 ? (value * 1_000).rounded() / 1_000 : value.rounded() }

    func close() { asked?.answers.cancel() }
}
