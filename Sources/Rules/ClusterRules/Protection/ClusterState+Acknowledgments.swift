import ClusterModel

extension ClusterState {
    /// Completes a report for users: adds the notices, removes the acknowledged warnings, and derives the verdict and the summary.
    ///
    /// - Parameter facts: The facts of the nodes that respond.
    public func applyingAcknowledgments(to assessed: ProtectionReport, facts: [NodeID: NodeFacts]) -> ProtectionReport {
        let backupNotice = missingBackupNotice(about: assessed.machines)
        let vmNotices = [backupNotice, unguardedVMNotice, oldSecureBootKeysNotice].compactMap(\.self)
        let notices = (vmNotices + configurationNotices(besides: assessed.problems, facts: facts)).map { notice in
            var notice = notice
            (notice.id, notice.canAcknowledge) = (notice.identifier(withEffects: []), true)
            return notice
        }
        let accepted = Set((assessed.problems + notices).filter { $0.canAcknowledge == true }.compactMap(\.id))
            .intersection((acknowledgments ?? []).map(\.id))
        func isOpen(_ problem: ProtectionProblem) -> Bool { (problem.causedBy ?? problem.id).map(accepted.contains) != true }

        return report(
            from: assessed, problems: assessed.problems.filter(isOpen), notices: notices.filter(isOpen),
            acknowledgments: (acknowledgments ?? []).filter { accepted.contains($0.id) })
    }

    /// Adds what the responding node has found itself. These findings cannot be acknowledged, because the leader may not share them.
    public func adding(problems: [ProtectionProblem], notices: [ProtectionProblem], to base: ProtectionReport) -> ProtectionReport {
        func identified(_ problem: ProtectionProblem) -> ProtectionProblem {
            var problem = problem
            (problem.id, problem.canAcknowledge) = (problem.identifier(withEffects: []), false)
            return problem
        }
        return report(
            from: base, problems: base.problems + problems.map(identified), notices: (base.notices ?? []) + notices.map(identified),
            acknowledgments: base.acknowledgments ?? [])
    }

    private func report(
        from assessed: ProtectionReport, problems: [ProtectionProblem], notices: [ProtectionProblem], acknowledgments: [Acknowledgment]
    ) -> ProtectionReport {
        var report = ProtectionReport(problems: problems, machines: assessed.machines, notices: notices, acknowledgments: acknowledgments)
        (report.nodes, report.witness) = (assessed.nodes, assessed.witness)
        if isSingleServer {
            let sentences = ["Single server without failover.", report.notices?.first { $0.kind == .backup }?.message, report.summary]
            report.summary = sentences.compactMap(\.self).joined(separator: " ")
        }
        return report
    }

    /// The IDs of the acknowledgments whose warnings have ended or changed. A missing fact is no evidence of that.
    ///
    /// - Parameter report: The result of ``applyingAcknowledgments(to:facts:)``.
    public func endedAcknowledgments(in report: ProtectionReport) -> Set<String> {
        let unknown = Set(report.problems.filter { $0.severity == .unknown }.map(\.kind))
        let ended = (acknowledgments ?? []).filter { acknowledgment in
            // A node that is down does not report its warnings.
            let isNodeDown = acknowledgment.node.flatMap { node(named: $0) }.map { $0.presence != .up } == true
            let isUnknown = unknown.contains(acknowledgment.kind) || unknown.contains(.node) || isNodeDown && acknowledgment.kind != .node
            return !isUnknown && report.acknowledgments?.contains(acknowledgment) != true
        }
        return Set(ended.map(\.id))
    }

    private var oldSecureBootKeysNotice: ProtectionProblem? {
        let names = machines.values.filter { ($0.planned ?? $0.machine.definition).hasOldKeys && !$0.isStandby }.map(\.name).sorted()
        guard !names.isEmpty else { return nil }
        return ProtectionProblem(
            .vm, .warning, "\(VMSelection(names: names)) cannot boot operating systems that Microsoft has signed since 2026.",
            remedy: "Have the BitLocker recovery key ready, and run: apus vm set \(names.count == 1 ? names[0].rawValue : "NAME") "
                + "secureBootKeys=2023", machines: names)
    }

    /// The warnings of the cluster status about quorum settings, CPUs and networks, unless a problem already has the same cause.
    private func configurationNotices(besides problems: [ProtectionProblem], facts: [NodeID: NodeFacts]) -> [ProtectionProblem] {
        let quorum = quorumWarnings.filter { warning in
            !problems.contains { warning.hasPrefix($0.message) || $0.kind == .quorum && warning.hasSuffix($0.remedy) }
        }
        var notices = quorum.map { ProtectionProblem(.quorum, .warning, $0, remedy: "") }
        for (_, facts) in facts.sorted(by: { $0.key < $1.key }) where nodes.count > 1 {
            let warnings = [cpuWarning(about: facts)].compactMap(\.self) + networkWarnings(about: facts)
            notices += warnings.map { ProtectionProblem(.failover, .warning, $0, remedy: "", node: facts.node) }
        }
        return notices
    }

    mutating func changeAcknowledgments(_ change: AcknowledgmentChange, at place: CommandPlace) throws(CommandRejection) {
        func remove(_ id: String, recording code: EventCode) {
            guard let removed = acknowledgments?.first(where: { $0.id == id }) else { return }
            acknowledgments = acknowledgments?.count == 1 ? nil : acknowledgments?.filter { $0.id != id }
            recordEvent(code, node: removed.node.flatMap { node(named: $0)?.id }, with: ["warning": removed.message], at: place)
        }
        switch change {
        case .withdraw(let id): remove(id, recording: .acknowledgmentWithdrawn)
        case .expire(let id): remove(id, recording: .acknowledgmentExpired)
        case .add(let added):
            if let problem = Acknowledgment.problem(ofReason: added.reason) { throw .invalidSetting(problem) }
            guard acknowledgments?.contains(added) != true else { return }
            let others = (acknowledgments ?? []).filter { $0.id != added.id }
            guard others.count < Acknowledgment.limit else {
                throw .invalidSetting("A cluster can have \(Acknowledgment.limit) acknowledged warnings. Resolve or withdraw one first.")
            }
            acknowledgments = others + [added]
            recordEvent(
                .warningAcknowledged, node: added.node.flatMap { node(named: $0)?.id }, with: ["warning": added.message],
                reason: added.reason, at: place)
        }
    }
}
