import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import NodeContext

/// The part of a rolling update that replaces outdated QEMU processes in place, one VM at a time.
///
/// The nodes report which processes are outdated, so a new leader continues with the remaining ones.
extension FailoverCoordinator {
    /// The replacements on the node that is being updated.
    struct Replacements {
        struct Request: Hashable, Sendable {
            var update: UUID
            var node: NodeName
            var vm: VMName
        }
        var inProgress: Request?
        /// The failed requests, with the reasons.
        var failures: [Request: String] = [:]
    }

    /// The VMs on a node that run an outdated QEMU.
    struct OutdatedVMs {
        var next: Replacements.Request?
        /// Why the first VM that is left cannot get a new process.
        var failure: String?
        var state: UpdateStep.OutdatedQEMU { next != nil ? .present : failure != nil ? .irreplaceable : .absent }
    }

    func outdatedVMs(on node: ClusterNode, in update: ClusterUpdate) async throws(APIError) -> OutdatedVMs {
        let known = try await nodes.machines(on: node.name)
        let requests = known.filter { $0.runs(on: node) && $0.qemu?.isOutdated == true }.map(\.machine.name).sorted()
            .map { Replacements.Request(update: update.id, node: node.name, vm: $0) }
        replacements.failures = replacements.failures.filter { $0.key.update == update.id }
        return OutdatedVMs(
            next: requests.first { replacements.failures[$0] == nil }, failure: requests.compactMap { replacements.failures[$0] }.first)
    }

    /// Starts a replacement in the background, because copying memory can take minutes.
    func beginReplacement(_ request: Replacements.Request) {
        guard replacements.inProgress == nil else { return }
        replacements.inProgress = request
        dueReplacements.put(request)
    }

    func replaceQEMU(_ request: Replacements.Request) async {
        defer { replacements.inProgress = nil }
        do throws(APIError) { try await nodes.replaceQEMU(of: request.vm, on: request.node) } catch {
            replacements.failures[request] = error.message
            guard let node = await log.stateToLead()?.node(named: request.node) else { return }
            _ = await note("\(request.vm) still runs an outdated QEMU.", of: node.id, because: error.message)
        }
    }
}
