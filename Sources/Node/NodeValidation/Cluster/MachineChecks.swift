import ClusterModel
import ClusterRules
import Foundation
import Validation

/// Whether the clustered machines are as they should be, and what becomes of them at the next loss.
enum MachineTests: TestFamily {
    static let tests = [
        NodeTest(ClusterCatalogue.roles, .whole { roles(try await $0.members()) }),
        NodeTest(ClusterCatalogue.resources, .whole { resources(try await $0.members(), $0.facts) }),
        NodeTest(
            ClusterCatalogue.volumes,
            .eachNode { node, context in volumes(node, try await context.ask(MemberQuestion(withVolumes: true), of: node)) }),
        NodeTest(ClusterCatalogue.overlaps, .whole { overlaps(try await $0.members()) }),
        NodeTest(ClusterCatalogue.policies, .whole { policies(try await $0.members(), $0.facts) }),
        NodeTest(ClusterCatalogue.capacity, .whole { capacity(try await $0.members(), $0.facts) }),
    ]

    private static let noMachines = TestOutcome.notApplicable("The cluster has no machines yet.")

    // MARK: Roles

    static func roles(_ evidence: ClusterEvidence) -> TestOutcome {
        guard let best = evidence.best else { return MemberTests.nobodyKnows }
        guard !best.machines.isEmpty else { return noMachines }
        let findings = best.machines.map { line -> ValidationFinding in
            let subject = FindingSubject.node(line.owner, item: line.name.rawValue)
            let look = "See apus vm show \(line.name) and apus events."
            guard let owner = evidence.members[line.owner] else {
                return .failure(
                    subject, "\(line.owner) owns \(line.name) and does not answer.",
                    cure: "Start \(line.owner). What it ran is started elsewhere once it is proven off.")
            }
            guard let found = owner.local.first(where: { $0.name == line.name }) else {
                return .failure(subject, "\(line.owner) owns \(line.name) and knows nothing of it.", cure: look)
            }
            let note = found.note.map { " \($0)" } ?? ""
            switch (line.desired, found.state) {
            case (.running, .running), (.running, .migrating), (.stopped, .stopped):
                guard let problem = line.problem else {
                    return .pass(subject, "\(found.state.rawValue.capitalizedFirst), as it should be.")
                }
                return .warning(subject, "\(line.name): \(problem)", cure: look)
            case (.running, .starting), (.running, .incoming):
                return .pass(subject, "It is just being started.")
            case (.running, .crashed), (.running, .lost), (.running, .stopped):
                return .failure(
                    subject, "\(line.name) should run on \(line.owner) and is \(found.state.rawValue).\(note)",
                    cure: "\(look) Start it with: apus vm start \(line.name)")
            case (.running, _):
                return .warning(subject, "\(line.name) should run on \(line.owner) and is \(found.state.rawValue).\(note)", cure: look)
            case (.stopped, _):
                return .warning(
                    subject, "\(line.name) should be off and is \(found.state.rawValue) on \(line.owner).\(note)",
                    cure: "\(look) Turn it off with: apus vm stop \(line.name)")
            }
        }
        return headed(findings, "is not as it should be", "are not as they should be")
    }

    /// The headline is made of the machines that fail.
    private static func headed(_ findings: [ValidationFinding], _ one: String, _ several: String) -> TestOutcome {
        let names = findings.filter { $0.verdict == .failure }.compactMap(\.subject.item)
        guard !names.isEmpty else { return TestOutcome(findings) }
        return TestOutcome(findings, headline: "\(NodeList.text(names)) \(names.count == 1 ? one : several)")
    }

    // MARK: Resources

    static func resources(_ evidence: ClusterEvidence, _ facts: CollectedFacts) -> TestOutcome {
        guard let best = evidence.best else { return MemberTests.nobodyKnows }
        guard !best.machines.isEmpty else { return noMachines }
        let findings = best.machines.compactMap { line -> ValidationFinding? in
            // That the owner is silent is told by cluster/nodes and cluster/roles.
            guard let inventory = facts.inventories[line.owner], let owner = evidence.members[line.owner] else { return nil }
            let subject = FindingSubject.node(line.owner, item: line.name.rawValue)
            var missing = lacking(line, inventory)
            missing += owner.local.first { $0.name == line.name }?.missingFiles ?? []
            let type = line.machine.definition.machineType
            if missing.isEmpty, inventory.hypervisor.deprecatedMachineTypes?.contains(type) == true {
                return .warning(
                    subject, "\(line.name) has the machine type \(type), which a later version of QEMU does not have any more.",
                    cure:
                        "Before you update QEMU: apus vm set \(line.name) machine=pc-q35-7.2, or pc-i440fx-7.2 for a guest that knows no other board."
                )
            }
            guard !missing.isEmpty else { return .pass(subject, "Its disks, bridges and files are on \(line.owner).") }
            return .failure(
                subject, "\(line.owner) owns \(line.name) and lacks \(NodeList.text(missing)).",
                cure: "Bring that back on \(line.owner), or move \(line.name) to a node that has it.")
        }
        return headed(findings, "lacks what it needs", "lack what they need")
    }

    /// Disks and bridges of a machine that a node does not have.
    private static func lacking(_ line: MemberEvidence.MachineLine, _ inventory: NodeInventory) -> [String] {
        let bridges = Set(inventory.network.bridges.map(\.name))
        let disks = Set(inventory.storage.disks.compactMap(\.id))
        return Set(line.machine.definition.interfaces.filter { $0.network == nil }.map(\.bridge)).subtracting(bridges).sorted().map {
            "bridge \($0)"
        }
            + line.machine.neededDisks.filter { !disks.contains($0) }.map { "disk \($0)" }
    }

    /// What keeps a node from running a machine, its memory apart.
    private static func obstacles(to line: MemberEvidence.MachineLine, _ inventory: NodeInventory) -> [String] {
        let (definition, hypervisor) = (line.machine.definition, inventory.hypervisor)
        return lacking(line, inventory)
            + (hypervisor.machineTypes.contains(definition.machineType) ? [] : ["machine type \(definition.machineType)"])
            + (hypervisor.cpuModels.contains(definition.cpuModel) ? [] : ["processor model \(definition.cpuModel)"])
    }

    // MARK: Overlaps

    static func overlaps(_ evidence: ClusterEvidence) -> TestOutcome {
        guard let best = evidence.best else { return MemberTests.nobodyKnows }
        guard !best.machines.isEmpty else { return noMachines }
        // All copies of the configuration are equal, so any node that looked will do.
        guard let found = best.overlaps ?? evidence.answers.lazy.compactMap(\.member.overlaps).first else {
            return .notApplicable("The nodes run an older version of Apus, which does not look for it.")
        }
        guard !found.isEmpty else {
            return TestOutcome(ValidationFinding.pass(.all, "Each of \(best.machines.count) machines has its room to itself."))
        }
        let findings = found.map { pair -> ValidationFinding in
            let (one, other) = (pair.first, pair.second)
            let what = pair.sharesRecord ? "the same ownership record" : "blocks in common"
            return .failure(
                FindingSubject(item: "\(one) and \(other)"),
                "\(one) and \(other) have \(what) on volume \(pair.volume). What one of them wrote may have destroyed the data of "
                    + "the other.",
                cure: "Stop both: apus vm stop \(one); apus vm stop \(other). Start one, look whether its data is good, stop it, and "
                    + "look at the other. Keep the good one. Copy from the other what can still be read, and delete it: apus vm delete NAME"
            )
        }
        let names = Set(found.flatMap { [$0.first, $0.second] }).sorted().map(\.rawValue)
        return TestOutcome(findings, headline: "\(NodeList.text(names)) write over each other's data")
    }

    // MARK: Policies

    /// Every machine of a cluster is to go on when its node is lost: some other node must be able to run it.
    static func policies(_ evidence: ClusterEvidence, _ facts: CollectedFacts) -> TestOutcome {
        guard let best = evidence.best else { return MemberTests.nobodyKnows }
        guard !best.machines.isEmpty else { return noMachines }
        let findings = best.machines.map { line -> ValidationFinding in
            let subject = FindingSubject.node(line.owner, item: line.name.rawValue)
            var able: [NodeName] = []
            var reasons: [String] = []
            for inventory in facts.answers where inventory.node != line.owner {
                let missing = obstacles(to: line, inventory)
                if missing.isEmpty {
                    able.append(inventory.node)
                } else {
                    reasons.append("\(inventory.node) lacks \(NodeList.text(missing))")
                }
            }
            guard able.isEmpty else { return .pass(subject, "It can also run on \(NodeList.text(able)).") }
            let why = reasons.isEmpty ? "no other node answers" : reasons.joined(separator: "; ")
            return .warning(
                subject, "\(line.name) can run on \(line.owner) alone: \(why).",
                cure: "Give another node what it lacks, or change the definition of \(line.name).")
        }
        return TestOutcome(findings)
    }

    // MARK: Capacity

    /// What a node keeps for itself, as the rules of migration have it.
    private static let reserveMiB = 128

    /// Whether the others have memory for what each node runs. A machine goes only where nothing else keeps it from running; one that no other
    /// node can run is told by ``policies(_:_:)``.
    static func capacity(_ evidence: ClusterEvidence, _ facts: CollectedFacts) -> TestOutcome {
        guard let best = evidence.best else { return MemberTests.nobodyKnows }
        guard facts.subject.nodes.count > 1 else { return .notApplicable("There is one node; nothing can go on without it.") }
        let findings = best.nodes.map { lost -> ValidationFinding in
            let subject = FindingSubject.node(lost.name)
            let machines = best.machines.filter { $0.owner == lost.name && $0.desired == .running }
            guard !machines.isEmpty else { return .pass(subject, "It runs nothing that would have to go elsewhere.") }
            var room: [NodeName: Int] = [:]
            for node in facts.answers where node.node != lost.name {
                room[node.node] = Int(clamping: (node.hardware.memory.availableBytes ?? 0) >> 20) - reserveMiB
            }
            // The largest first, each where most is left: what every failover tries, and good enough to tell whether there is room.
            var homeless: [VMName] = []
            for line in machines.sorted(by: { ($1.machine.definition.memoryMiB, $0.name) < ($0.machine.definition.memoryMiB, $1.name) }) {
                let needed = line.machine.definition.memoryMiB
                let able = facts.answers.filter { $0.node != lost.name && obstacles(to: line, $0).isEmpty }.map(\.node)
                guard !able.isEmpty else { continue }
                let candidates = room.filter { able.contains($0.key) }
                guard let (node, left) = candidates.max(by: { ($0.value, $1.key) < ($1.value, $0.key) }), left >= needed else {
                    homeless.append(line.name)
                    continue
                }
                room[node] = left - needed
            }
            let total = machines.map(\.machine.definition.memoryMiB).reduce(0) { $0.addingReportingOverflow($1).partialValue }
            let figures = [Figure("Memory of its machines", Double(total) * 1_048_576, .bytes)]
            guard homeless.isEmpty else {
                return .warning(
                    subject,
                    "When \(lost.name) is lost the nodes that could take over have no memory for \(NodeList.text(homeless.map(\.rawValue))).",
                    cure: "Add memory or a node, or turn off machines that are not needed.", figures: figures)
            }
            let words = machines.count == 1 ? "the machine" : "the \(machines.count) machines"
            return .pass(subject, "The others have memory for \(words) that it runs (\(total) MiB).", figures: figures)
        }
        return TestOutcome(findings)
    }

    // MARK: Volumes

    /// One node's view of every volume, against the configuration.
    static func volumes(_ node: NodeName, _ member: MemberEvidence) -> TestOutcome {
        guard !member.volumes.isEmpty else { return .notApplicable("The cluster has no volumes yet.") }
        var findings: [ValidationFinding] = []
        for volume in member.volumes {
            let problems = complaints(volume, member)
            let subject = FindingSubject.disk(volume.disk, node: node)
            if problems.isEmpty {
                findings.append(
                    ValidationFinding.pass(
                        subject,
                        "\(volume.label): \(volume.extents.count) \(volume.extents.count == 1 ? "extent" : "extents") and "
                            + "\(volume.records.count) ownership \(volume.records.count == 1 ? "record" : "records"), as the configuration says."
                    ))
            }
            for (verdict, reason) in problems {
                findings.append(
                    ValidationFinding(
                        verdict, subject, reason: "\(node): \(reason)",
                        cure: verdict == .failure
                            ? "Write nothing to \(volume.label). See apus disk list on each node; what the configuration says is right, unless an "
                                + "administrator changed the disk on purpose." : "See apus disk list, and delete what no machine needs."))
            }
        }
        let broken = member.volumes.filter { volume in
            findings.contains { $0.verdict == .failure && $0.subject.disk == volume.disk }
        }.map(\.label)
        return TestOutcome(
            findings, headline: broken.isEmpty ? nil : "\(node) finds volume \(NodeList.text(broken)) other than the configuration has it")
    }

    private static func complaints(_ volume: MemberEvidence.VolumeLine, _ member: MemberEvidence) -> [(Verdict, String)] {
        switch volume.content {
        case nil: return [(.failure, "the disk of volume \(volume.label) is not to be seen. \(volume.problems.joined(separator: " "))")]
        case .clusterSharedVolume(let id, _) where id == volume.id: break
        case .some(let content): return [(.failure, "the disk of volume \(volume.label) carries something else: \(content.sentence).")]
        }
        var complaints: [(Verdict, String)] = volume.problems.map { (.failure, $0) }
        // Names are not unique: a disk can have several extents, and a deleted VM keeps its name.
        let found = Set(volume.extents.map(\.extent))
        let expected = Set(member.machines.flatMap(\.machine.namedExtents).map(\.extent) + (member.kept ?? []))
        var orphans = volume.extents.filter { !expected.contains($0.extent) }
        let records = Dictionary(volume.records.map { ($0.vmID, $0) }, uniquingKeysWith: { first, _ in first })
        for line in member.machines {
            for named in line.machine.namedExtents where named.extent.disk == volume.disk && !found.contains(named.extent) {
                if let other = orphans.firstIndex(where: { $0.name == named.name }) {
                    orphans.remove(at: other)
                    complaints.append((.failure, "extent \(named.name) lies elsewhere on \(volume.label) than the configuration says."))
                } else if line.machine.extents.values.contains(named.extent) {
                    // The table can lag behind the log for a disk that is growing or moving, so only first extents must be there.
                    complaints.append((.failure, "\(volume.label) has no extent \(named.name), which the configuration names."))
                }
            }
            guard line.machine.ownershipSlot.disk == volume.disk, let record = records[line.machine.definition.id] else { continue }
            // The log leads: between its entry and the record there is a moment, and a migration writes it at its switchover.
            if record.owner != line.owner || record.epoch != line.epoch {
                complaints.append(
                    (
                        record.epoch > line.epoch ? .failure : .warning,
                        "the record of \(line.name) on \(volume.label) names \(record.owner) under epoch \(record.epoch), the configuration "
                            + "\(line.owner) under \(line.epoch)."
                    ))
            }
        }
        if !orphans.isEmpty {
            complaints.append(
                (.warning, "\(volume.label) has extents of no machine: \(orphans.prefix(5).map(\.name).joined(separator: ", "))."))
        }
        return complaints
    }
}
