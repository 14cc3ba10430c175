import ByteStreams
import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import MigrationRules
import NodeClient
import NodeContext
import QEMU
import SiteLink
import VMDefinitions
import VMProcess
import VMRuntime

/// Serves the `.move` and `.moveStream` services to paired sites.
struct SiteMoveService: SitePart, OwnerRouting {
    let runtime: SiteRuntime

    let machines: MachineService

    static let routes: [Route<SiteMoveService>] = [
        .forwarded(Endpoints.planSiteMove, needsQuorumTo: "migrate a VM") { site, call in
            let vm = try await site.machines.handle(of: call.name())
            let checked = try await SiteMovePreflight.check(vm, call.body)
            return try await checked.plan(vm, site.sender)
        },
        .forwarded(Endpoints.startSiteMove, needsQuorumTo: "migrate a VM") { site, call in
            try await OutgoingSiteMove.start(site.machines.handle(of: call.name()), call.body, in: site.runtime)
        },
    ]

    func remoteOwner(of name: VMName) async throws(APIError) -> NodeClient? { try await machines.remoteOwner(of: name) }

    /// Handles a connection to the `.move` service.
    func serve(_ channel: SiteChannel) async throws {
        while true {
            switch try await channel.receive(SiteMoveMessage.self, within: SiteMoveMessage.silenceLimit) {
            case .keepAlive: break
            case .padding: _ = try await channel.receiveBytes(within: SiteMoveMessage.silenceLimit)
            case .echo: try await channel.send(SiteMoveAcknowledgement())
            case .check(let definition, let volume, let label, let node, let guest, let starts, let ruleSets):
                try await requireGrant(of: channel.site)
                return try await channel.send(
                    check(
                        definition, volume: volume, from: channel.site, to: label, on: node, as: guest, starts: starts,
                        ruleSets: ruleSets))
            case .state(let id):
                let entry = try await currentState().machine(withID: id)
                return try await channel.send(entry.map { SiteMoveRecovery.PeerState($0.replication) } ?? .notOwner)
            case .offer(let offer):
                let vm = try await replica(offer.vm, of: channel.site)
                return try await IncomingSiteMove(runtime: runtime).run(vm, offer, over: channel)
            case .disksSent, .memorySent, .released, .done: throw IncomingSiteMove.unexpected
            }
        }
    }

    /// Handles a connection to the `.moveStream` service.
    func serveStream(_ channel: SiteChannel) async throws {
        let offer = try await channel.receive(SiteMoveOffer.self, within: SiteMoveMessage.silenceLimit)
        let vm = try await replica(offer.vm, of: channel.site)
        guard let move = await vm.stored.siteMove, move.id == offer.id, move.isIncoming, let process = await vm.local?.process else {
            throw IncomingSiteMove.unexpected
        }
        let qemu = try await ByteStream.connect(to: SiteMemoryStream.socket(of: process))
        try await SiteMemoryStream.receive(from: channel, into: qemu, hasBlocks: offer.sendsBlocks == true)
        if process.hasEnded { throw error(.failed, "QEMU at the destination exited. \(process.lastWords())") }
    }

    private func requireGrant(of site: PeerSite) async throws {
        if let obstacle = try await currentState().obstacle(toMoveFrom: site.id) { throw error(.refused, obstacle) }
    }

    /// Waits briefly, because the replica may have been assigned to this node a moment ago.
    private func replica(_ id: UUID, of site: PeerSite) async throws -> any SiteHandle {
        try await requireGrant(of: site)
        let missing = error(.notFound, "The destination node \(node) does not have the replica. Try again.")
        return try await poll(within: .seconds(5), every: .milliseconds(50), else: missing) { () -> (any SiteHandle)? in
            guard let entry = try await currentState().machine(withID: id), entry.replication?.site == site.id,
                entry.replication?.role == .replica
            else { throw missing }
            return tools.handle(of: entry.name)
        }
    }

    private func check(
        _ remote: VMDefinition, volume: String, from site: PeerSite, to label: SiteName, on wanted: NodeName?, as guest: RunningGuest?,
        starts: Bool, ruleSets: [RuleSetName]
    ) async throws -> SiteMoveVerdict {
        let state = try await currentState()
        let replica = state.machine(withID: remote.id)
        let definition: VMDefinition
        do {
            try DefinitionRules.check(remote)
            // A replica that is being created has no role yet. The upload waits for the creation, and then repeats this check.
            if let replica, !replica.machine.isIncomplete { try ReplicaAdmission.check(replica, from: site.id, generation: .max) }
            let mapping = ReplicaMapping(from: site, in: state, directories: configuration.directories)
            definition = try mapping.definition(for: remote, images: [:], ruleSets: ruleSets)
            if replica == nil {
                _ = try ReplicaAdmission.replaceableCopy(of: remote.id, from: site.id, in: state)
                _ = try mapping.volume(for: volume)
                try ReplicaSetup.checkCreation(of: definition, for: site.id, in: state)
            }
        } catch { throw self.error(.refused, "\(error)") }
        try ReplicaEncryption.replicaToConvert(of: remote, in: state)
        if let problem = state.missingRuleSetProblem(of: definition) { throw error(.refused, "At site \(label): \(problem)") }
        if let problem = state.deviceMappingProblem(of: definition, isReplicated: true) {
            throw error(.refused, "At site \(label): \(problem)")
        }
        let sets = state.ruleSets ?? [:]
        let owners = replica?.policy?.possibleOwners ?? []
        let candidates = try await factsOfTakers(in: state).filter {
            (wanted == nil || $0.value.node == wanted) && (owners.isEmpty || owners.contains($0.value.node))
        }
        // The replica's owner comes first, and then the node with the most free memory. Quarantined nodes come last.
        func rank(_ node: (key: NodeID, value: NodeFacts)) -> Int {
            node.value.isQuarantined ? .min : node.key == replica?.owner ? .max : node.value.memoryAvailableMiB
        }
        let keepHours = replica?.replication?.settings.keepHours ?? 0
        let history = PointRetention.history(among: try await replicas.points(remote.id), keepHours: keepHours)
        let verdicts = candidates.sorted { rank($0) > rank($1) }.map { _, facts in
            let name = "\(label)/\(facts.node)"
            return SiteMoveVerdict(
                node: facts.node, refusals: starts ? refusals(toRun: definition, as: guest, on: facts, named: name, ruleSets: sets) : [],
                allowsRestart: refusals(toRun: definition, as: nil, on: facts, named: name, ruleSets: sets).isEmpty,
                isBackedUp: !state.backupPlanNames(including: definition).isEmpty, hasFailover: state.nodes.count > 1, history: history)
        }
        guard let best = verdicts.first(where: \.refusals.isEmpty) ?? verdicts.first else {
            throw error(
                .refused, "Site \(label) has no active node\(wanted.map { " \($0)" } ?? "") that may run the VM. Run there: apus node list")
        }
        return best
    }
}
