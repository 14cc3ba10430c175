import ClusterModel
import ClusterRules
import Foundation

/// The steps for VMs.
extension Planner {
    /// Finds the VM of each document by its UUID, or by its name if the document has no UUID.
    mutating func matchVMs() -> [VMTarget] {
        let byName = Dictionary(inventory.vms.map { ($0.machine.name, $0) }) { first, _ in first }
        let byID = Dictionary(inventory.vms.map { ($0.machine.definition.id, $0) }) { first, _ in first }
        var targets: [VMTarget] = []
        for desired in manifest.vms {
            let (name, source) = (desired.name, desired.source)
            let id = source.has("uuid") ? desired.definition?.id : nil
            let status = id == nil ? byName[name] : id.flatMap { byID[$0] }
            if let site = remoteSite(of: name, id: id, status: status) {
                plan.remoteVMs[name] = site
            } else if let site = byName[name]?.owningSite {
                reject(source, "uuid", "\(name) is a copy of a VM that site \(site) owns. Choose another name, or see: apus replica list")
            } else if let id, let other = byName[name]?.machine.definition.id, other != id {
                reject(source, "uuid", "The existing VM \(name) has the UUID \(other). Omit uuid, or choose another name.")
            } else if let target = VMTarget(desired, status: status) {
                targets.append(target)
            } else if desired.state != .absent {
                reject(source, "name", "There is no VM \(name). To create it, add a definition with at least the field memory.")
            }
        }
        rejectDuplicates(targets.map { ("The VM with the UUID \($0.definition.id)", $0.source) })
        return targets
    }

    /// The VMs to delete. A VM without a source is pruned.
    mutating func obsoleteVMs(_ targets: [VMTarget]) -> [(status: VMStatus, source: DocumentSource?)] {
        let described = Dictionary(targets.map { ($0.definition.id, $0.desired) }) { first, _ in first }
        let origins = remoteOrigins
        var obsolete: [(status: VMStatus, source: DocumentSource?)] = []
        var kept: [VMName: String] = [:]
        for vm in inventory.vms {
            if let desired = described[vm.machine.definition.id] {
                if desired.state == .absent { obsolete.append((vm, desired.source)) }
            } else if !vm.isManagedByReplication, isInPruneScope(vm) {
                if let site = origins[vm.machine.definition.id] { kept[vm.machine.name] = site } else { obsolete.append((vm, nil)) }
            }
        }
        reportUnpruned(kept)
        return obsolete
    }

    private func isInPruneScope(_ vm: VMStatus) -> Bool {
        switch options.prune {
        case .all?: true
        case .tag(let tag)?: vm.latestDefinition.hasTag(among: [tag])
        case nil: false
        }
    }

    mutating func planDefinitions(_ targets: [VMTarget], deleting obsolete: [VMStatus]) {
        for vm in inventory.vms {
            definitions[vm.machine.name] = vm.latestDefinition
            for adapter in vm.machine.definition.interfaces { macOwners[adapter.mac] = vm.machine.definition }
        }
        for vm in obsolete + targets.compactMap(\.status) { definitions[vm.machine.name] = nil }
        // A template can be defined in the same files as the VMs that copy it.
        for target in targets.filter({ !$0.copiesTemplate }) + targets.filter(\.copiesTemplate) {
            checkTemplateState(target)
            let (definition, source) = (target.definition, target.source)
            definitions[definition.name] = definition
            guard let status = target.status else {
                checkCreation(target)
                let (desired, complete) = (target.desired, inheritingDisks(target))
                definitions[definition.name] = complete
                add(.createVM(complete, volume: desired.volume, images: desired.images, template: desired.template), source)
                continue
            }
            checkAvailability(of: status, source)
            if target.desired.state == .stopped { planStop(of: status, source) }
            guard definition != status.latestDefinition else { continue }
            checkChange(target, of: status)
            add(.changeVM(definition, from: status.latestDefinition, immediate: target.change.now), source)
        }
    }

    /// Sets the policy of a VM after those of its dependencies, so that reversing a dependency never creates a temporary cycle.
    ///
    /// - Returns: The targets in start order.
    mutating func planPolicies(_ targets: [VMTarget]) -> [VMTarget] {
        var policies = definitions.mapValues { _ in MachinePolicy() }
        for vm in inventory.vms where definitions[vm.machine.name] != nil { policies[vm.machine.name] = vm.policy ?? MachinePolicy() }
        for target in targets { policies[target.definition.name] = target.desired.policy ?? target.status?.policy ?? MachinePolicy() }
        for (name, policy) in policies {
            guard let local = policy.startAfter?.filter({ !hasLeft($0) }), local != policy.startAfter else { continue }
            policies[name]?.startAfter = local.isEmpty ? nil : local
        }
        let dependencies = StartDependencies(policies: policies)
        let ordered = Self.dependenciesFirst(targets, policies)
        for target in ordered {
            guard target.desired.policy != nil, let policy = policies[target.definition.name] else { continue }
            let (name, old) = (target.definition.name, target.status?.policy ?? MachinePolicy())
            // Deleting or renaming a dependency changes the policy, so the document would no longer match.
            let losesDependency = (policy.startAfter ?? []).contains { dependency in
                definitions[dependency] == nil && inventory.vms.contains { $0.machine.name == dependency }
            }
            guard policy != old || losesDependency else { continue }
            if let problem = dependencies.problem(of: name) { reject(target.source, "policy.after", problem) }
            for (field, nodes) in [("policy.owners", policy.possibleOwners), ("policy.prefer", policy.preferredOwners)] {
                for node in nodes where !inventory.nodes.contains(where: { $0.name == node }) {
                    reject(target.source, field, "There is no node \(node) in the cluster. See: apus node list")
                }
            }
            add(.setPolicy(name, policy, from: old), target.source)
        }
        return ordered
    }

    /// VMs in a cycle come last.
    private static func dependenciesFirst(_ targets: [VMTarget], _ policies: [VMName: MachinePolicy]) -> [VMTarget] {
        var resolved = policies
        for name in policies.keys { resolved[name]?.startAfter?.removeAll { policies[$0] == nil } }
        let ranks = Dictionary(zip(StartDependencies(policies: resolved).startOrder, 0...)) { first, _ in first }
        return targets.sorted { ranks[$0.definition.name, default: .max] < ranks[$1.definition.name, default: .max] }
    }

    mutating func planStart(_ target: VMTarget) {
        let (name, mustRun, isPaused) = (target.definition.name, target.desired.state == .running, target.status?.state == .paused)
        if mustRun, !target.staysOn {
            checkStart(target)
            add(.startVM(name), target.source)
        }
        if mustRun, isPaused { add(.resumeVM(name), target.source) }
        guard target.needsRestart else { return }
        let willRun = mustRun || (target.staysOn && !isPaused)
        if options.restart, willRun { add(.restartVM(name), target.source) } else { plan.pendingRestarts.append(name) }
    }

    mutating func planDeletion(of vm: VMStatus, _ source: DocumentSource?) {
        checkAvailability(of: vm, source)
        if source == nil, vm.isPoweredOn || vm.savedAt != nil, !options.force {
            reject(nil, "", "Cannot prune \(vm.machine.name), because it is running or saved. Add it to the files, or use --force.")
        }
        if source == nil, vm.latestDefinition.isTemplate == true, !options.force {
            reject(nil, "", "Cannot prune the template \(vm.machine.name). Add it to the files, or use --force.")
        }
        planStop(of: vm, source)
        add(.deleteVM(vm.latestDefinition), source)
    }

    private mutating func planStop(of vm: VMStatus, _ source: DocumentSource?) {
        // A paused guest cannot respond to the shutdown request.
        if vm.isPausedByUser == true { add(.resumeVM(vm.machine.name), source) }
        // A crashed guest can still have a QEMU process, but it cannot shut down.
        if vm.isPoweredOn || vm.processID != nil { add(.stopVM(vm.machine.name, force: !vm.isPoweredOn), source) }
    }
}
