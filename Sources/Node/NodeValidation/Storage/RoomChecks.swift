import ClusterModel
import Membership
import Validation
import ValidationReport

/// Whether disks, volumes and shares are large enough.
enum RoomTests: TestFamily {
    static let tests = [NodeTest(StorageCatalogue.space, .facts(space)), NodeTest(StorageCatalogue.witnessSize, .facts(witnessSize))]

    // MARK: space

    /// In parts of the whole: below the first nothing of size can be made, below the second it will not be long.
    private static let (full, nearlyFull) = (0.02, 0.10)

    static func space(_ facts: CollectedFacts) -> TestOutcome {
        var findings = facts.networkDisks.compactMap { disk -> ValidationFinding? in
            let subject = FindingSubject.disk(disk.disk.id)
            if disk.content == .empty {
                return .pass(
                    subject, "\(disk.name) is empty and has a capacity of \(FigureText.bytes(disk.disk.byteCount)).",
                    figures: [Figure("Free", Double(disk.disk.byteCount), .bytes)])
            }
            // The least that any node saw: machines may have been made while the nodes looked.
            guard case .clusterSharedVolume(_, let label) = disk.content, disk.disk.byteCount > 0,
                let free = disk.views.compactMap(\.facts.freeByteCount).min()
            else { return nil }
            return volumeSpace(subject, "\(label) on \(disk.name)", free: free, of: disk.disk.byteCount)
        }
        findings += (facts.answers.compactMap(\.storage.backends).first ?? []).flatMap { backendSpace($0, facts) }
        for node in facts.answers {
            for share in node.storage.shares where facts.subject.shares.contains(share.path) {
                let subject = FindingSubject.node(node.node, item: share.path)
                guard let free = share.freeBytes else {
                    findings.append(node.unknown("free space on \(share.path)", subject: subject))
                    continue
                }
                // A witness on a share takes some MiB; a gibibyte tells that somebody looks after it.
                let verdict: Verdict = free < 64 << 20 ? .failure : free < 1 << 30 ? .warning : .pass
                findings.append(
                    ValidationFinding(
                        verdict, subject, reason: "Share \(share.path) has \(FigureText.bytes(free)) free, as reported by \(node.node).",
                        cure: verdict == .pass ? nil : "Free up space on \(share.source).", figures: [Figure("Free", Double(free), .bytes)])
                )
            }
        }
        guard !findings.isEmpty else { return .notApplicable("There is no empty shared disk, volume or share.") }
        let failing = findings.filter { $0.verdict == .failure }
        return TestOutcome(
            findings, headline: failing.isEmpty ? nil : "\(failing.count == 1 ? "a volume or share is" : "volumes or shares are") full")
    }

    private static func volumeSpace(_ subject: FindingSubject, _ name: String, free: UInt64, of size: UInt64) -> ValidationFinding {
        let part = Double(free) / Double(size)
        return ValidationFinding(
            part < full ? .failure : part < nearlyFull ? .warning : .pass, subject,
            reason: "Volume \(name) has \(FigureText.bytes(free)) of \(FigureText.bytes(size)) free.",
            figures: [Figure("Free", Double(free), .bytes)])
    }

    private static func backendSpace(_ volume: BackendFacts, _ facts: CollectedFacts) -> [ValidationFinding] {
        let subject = FindingSubject.disk(volume.disk)
        let views = facts.answers.flatMap(\.storage.disks).filter { $0.id == volume.disk }
        guard let free = views.compactMap(\.freeByteCount).min(), let size = views.compactMap(\.byteCount).max() else {
            return [.warning(subject, "The free space of volume \(volume.label) is unknown.", cure: "Check `apus cluster status`.")]
        }
        var finding = volumeSpace(subject, "\(volume.label) on \(volume.summary.location)", free: free, of: size)
        if finding.verdict.needsCure { finding.cure = "Add a volume, or run: apus disk grow \(volume.label) --size SIZE" }
        // storage/ceph-pool reports the problems of a pool.
        let problems = volume.summary.kind == .ceph ? [] : volume.condition?.problems ?? []
        return [finding] + problems.map { ValidationFinding($0, subject) }
    }

    // MARK: witness-size

    /// Headers, a heartbeat for each node, and two slots that each hold the whole configuration (see the layout of a witness disk).
    static let smallestWitness: UInt64 = 25 << 20

    static func witnessSize(_ facts: CollectedFacts) -> TestOutcome {
        let disks = facts.networkDisks.filter { disk in facts.answers.allSatisfy { node in disk.views.contains { $0.node == node.node } } }
        let disk: CollectedFacts.NetworkDisk?
        if let cluster = facts.subject.cluster {
            disk = disks.first {
                if case .foreign(let what) = $0.content {
                    what.hasPrefix("witness disk of the " + "cluster \(cluster) ")
                } else {
                    false
                }
            }
            guard disk != nil else { return .notApplicable("The cluster has no disk witness.") }
        } else if !facts.subject.nodes.count.isMultiple(of: 2) {
            let spare = disks.filter { $0.content == .empty && FormationRules.spareWitnessSizes.contains($0.disk.byteCount) }
            disk = disks.count > 1 && facts.subject.nodes.count > 1 ? spare.min { $0.disk.byteCount < $1.disk.byteCount } : nil
        } else {
            // As forming a cluster chooses: the first, and it must be empty.
            disk = disks.first
        }
        guard let disk else {
            guard facts.subject.nodes.count > 1 else { return TestOutcome(ValidationFinding.pass(.all, "A single node needs no witness.")) }
            guard facts.subject.nodes.count.isMultiple(of: 2) else {
                return TestOutcome(
                    ValidationFinding.warning(
                        .all,
                        "There is no small empty disk for a witness. While one of the \(facts.subject.nodes.count) nodes is down, "
                            + "the cluster has no tie-breaker, and a second failure can cost it quorum.",
                        cure: "Give all nodes an empty LUN of \(FigureText.bytes(64 << 20)), or use a share: --witness share:PATH."))
            }
            return TestOutcome(
                ValidationFinding.warning(
                    .all, "There is no shared disk for a witness, and \(facts.subject.nodes.count) nodes need one.",
                    cure: "Give all nodes an empty LUN of \(FigureText.bytes(64 << 20)), or use a share: --witness share:PATH."))
        }
        if facts.subject.cluster == nil, let content = disk.content, content != .empty {
            return TestOutcome(
                ValidationFinding.warning(
                    .disk(disk.disk.id),
                    "\(disk.name), the first shared disk, would become the witness but is not empty: \(content.sentence).",
                    cure: """
                        Choose another disk with --witness disk:ID when you create the cluster, or erase this disk if you no longer \
                        need its data.
                        """
                ))
        }
        let isLarge = disk.disk.byteCount >= smallestWitness
        let text =
            "\(disk.name) (\(disk.disk.id)) \(facts.subject.cluster == nil ? "would become" : "is") the witness and has "
            + "\(FigureText.bytes(disk.disk.byteCount))"
        return TestOutcome(
            ValidationFinding(
                isLarge ? .pass : .failure, .disk(disk.disk.id),
                reason: isLarge ? text + "." : text + ", but a witness needs \(FigureText.bytes(smallestWitness)).",
                cure: isLarge
                    ? nil
                    : "Expand \(disk.name) to \(FigureText.bytes(64 << 20)) on the array, or choose another disk with --witness disk:ID.",
                figures: [Figure("Size", Double(disk.disk.byteCount), .bytes)]),
            headline: isLarge ? nil : "\(disk.name) is too small for a witness")
    }
}
