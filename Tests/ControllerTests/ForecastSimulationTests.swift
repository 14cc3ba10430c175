import ClusterModel
import ClusterRules
import SeededRandom
import Testing

/// Degrades a cluster at random, takes the forecast, fails a node, and compares the two.
@Suite("Forecast against failover", .timeLimit(.minutes(10)))
struct ForecastSimulationTests {
    private static let seeds = UInt64(0)..<1_000

    /// A deliberate defect of the forecast or of the real placement.
    enum Defect: CaseIterable {
        case ignoresStorage, ignoresWitness, ignoresSystemDisk, ignoresDatabase, ignoresFiles, ignoresUplinks, ignoresKVM
        case assumesReservations, distrustsFenceDevices, ignoresIsolatedNodes, placementIgnoresConditions
        case ignoresWrites, ignoresOSDs, ignoresBridges, ignoresFacilities

        func distort(_ facts: inout NodeFacts) {
            func register(_ access: VolumeCondition.Access) {
                for index in (facts.condition?.volumes ?? []).indices where facts.condition?.volumes[index].access == access {
                    facts.condition?.volumes[index].access = .registered
                }
            }
            switch self {
            case .ignoresStorage: register(.failed)
            case .assumesReservations: register(.unreserved)
            case .ignoresWitness: facts.condition?.hasWitnessAccess = true
            case .ignoresSystemDisk: facts.condition?.systemDiskProblem = nil
            case .ignoresDatabase: facts.condition?.storesConfiguration = true
            case .ignoresFiles: facts.condition?.missingFiles = []
            case .ignoresUplinks: facts.unlinkedBridges = nil
            case .ignoresWrites: facts.condition?.volumes[0].writeFault = nil
            case .ignoresOSDs: facts.condition?.volumes[1].osdFault = nil
            case .ignoresBridges: facts.bridgeFaults = nil
            case .ignoresFacilities: facts.condition?.facilityFaults = nil
            case .ignoresKVM: facts.accelerationProblem = nil
            case .distrustsFenceDevices:
                for name in (facts.condition?.fenceDevices ?? [:]).keys { facts.condition?.fenceDevices[name] = false }
            case .ignoresIsolatedNodes, .placementIgnoresConditions: break
            }
        }
    }

    private func compare(
        seed: UInt64, defect: Defect? = nil, hasNFS: Bool = false, hasDynamicMemory: Bool = false, hasHostDevices: Bool = false
    ) async throws -> (forecasts: [VMForecast], errors: [String]) {
        var cluster = DegradedCluster(seed: seed, hasNFS: hasNFS)
        if hasDynamicMemory { cluster.addDynamicMemory() }
        if hasHostDevices { cluster.addHostDevices() }
        let ids = cluster.hosts.keys.sorted()
        let victim = ids[cluster.random.below(ids.count)]
        var (state, facts) = (cluster.state, [NodeID: NodeFacts]())
        for id in ids where !cluster.has(.slowAPI, id) {
            guard var reported = cluster.facts(of: id) else { continue }
            defect?.distort(&reported)
            facts[id] = reported
        }
        if defect == .ignoresIsolatedNodes { for id in ids where id != victim { state.nodes[id]?.isIsolated = nil } }
        let now = WallTime(milliseconds: 0)
        let forecast = try #require(state.failoverForecast(facts: facts, at: now).nodes[victim])
        let whatIf = state.forecast(failureOf: [victim], facts: facts, at: now)
        #expect(forecast.machines == whatIf.machines.filter { forecast.failedNodes == [$0.node] && $0.outcome != .stopped }, "seed \(seed)")

        var after = try await SimulatedFailover(cluster) { if defect == .placementIgnoresConditions { $0.condition = nil } }.powerOff(
            victim)
        var errors = forecast.isQuorumUnknown || forecast.hasQuorum == (after != nil) ? [] : [forecast.summary]
        for vm in forecast.machines {
            var (node, impairment): (NodeName?, VMForecast.Cause?) = (nil, nil)
            if let actual = after?.state.machines[vm.name], after?.start(actual) == true {
                node = state.nodes[actual.owner]?.name
                impairment = cluster.impairment(of: actual)
                if actual.machine.definition.hostDevices.contains(DegradedCluster.adapters), let failed = state.nodes[victim] {
                    #expect(
                        failed.fenceDevice != nil || failed.watchdogSeconds != nil, "seed \(seed): \(vm.name) restarted without a reset")
                }
            }
            let isCorrect = (vm.outcome == .restarts) == (node != nil) && vm.destination == node && (node == nil || vm.cause == impairment)
            if vm.outcome != .unknown, !isCorrect { errors.append("\(vm), but it runs on \(node?.rawValue ?? "no node")") }
        }
        return (forecast.machines, errors)
    }

    @Test("Every forecast comes true, and few are unknown")
    func matches() async throws {
        var counts: [VMForecast.Cause?: Int] = [:]
        for seed in Self.seeds {
            let result = try await compare(seed: seed)
            #expect(result.errors == [], "seed \(seed)")
            for vm in result.forecasts { counts[vm.cause, default: 0] += 1 }
        }
        let total = counts.values.reduce(0, +)
        // Only the clusters of `matchesWithHostDevices` have devices.
        #expect(VMForecast.Cause.allCases.filter { counts[$0] == nil } == [.device])
        #expect(counts[nil, default: 0] > total / 4 && counts[.unknown, default: 0] < total / 4, "\(counts)")
    }

    @Test("Every forecast also comes true with a volume on NFS")
    func matchesWithNFS() async throws {
        var (restarted, unfenced) = (0, 0)
        for seed in Self.seeds.prefix(400) {
            let result = try await compare(seed: seed, hasNFS: true)
            #expect(result.errors == [], "seed \(seed)")
            restarted += result.forecasts.count { $0.outcome == .restarts }
            unfenced += result.forecasts.count { $0.cause == .fencing && $0.reason?.contains("NFS") == true }
        }
        #expect(restarted > 100 && unfenced > 50, "\(restarted) VMs restarted, and \(unfenced) lacked a fence")
    }

    @Test("Every forecast also comes true with dynamic memory")
    func matchesWithDynamicMemory() async throws {
        var (restarted, unplaced) = (0, 0)
        for seed in Self.seeds.prefix(200) {
            let result = try await compare(seed: seed, hasDynamicMemory: true)
            #expect(result.errors == [], "seed \(seed)")
            restarted += result.forecasts.count { $0.outcome == .restarts }
            unplaced += result.forecasts.count { $0.cause == .capacity }
        }
        #expect(restarted > 100 && unplaced > 10, "\(restarted) VMs restarted, and \(unplaced) lacked memory")
    }

    @Test("Every forecast also comes true with PCI devices and storage adapters")
    func matchesWithHostDevices() async throws {
        var (restarted, unplaced, unfenced) = (0, 0, 0)
        for seed in Self.seeds.prefix(300) {
            let result = try await compare(seed: seed, hasHostDevices: true)
            #expect(result.errors == [], "seed \(seed)")
            restarted += result.forecasts.count { $0.outcome == .restarts }
            unplaced += result.forecasts.count { $0.cause == .device }
            unfenced += result.forecasts.count { $0.cause == .fencing && $0.reason?.contains("storage adapter") == true }
        }
        #expect(restarted > 100 && unplaced > 10 && unfenced > 10, "\(restarted) restarted, \(unplaced) unplaced, \(unfenced) unfenced")
    }

    @Test("The comparison detects a defect", arguments: Defect.allCases)
    func detects(_ defect: Defect) async throws {
        for seed in Self.seeds where try await !compare(seed: seed, defect: defect).errors.isEmpty { return }
        Issue.record("No seed detected the defect.")
    }
}
