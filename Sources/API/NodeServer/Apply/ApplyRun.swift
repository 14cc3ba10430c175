import ApplyRules
import ClusterAPI
import ClusterModel
import Foundation
import Logging
import Manifests
import Synchronization
import VMDefinitions

/// Handles one request to apply files: it plans the steps, checks all of them, and then runs them in order (decision 0052).
struct ApplyRun: Sendable {
    let routes: Routes
    let scope: RequestScope
    let request: ApplyRequest

    /// - Throws: Only before the first change. A step that fails is part of the report.
    func run() async throws -> ApplyReport {
        let options = try options()
        var inventory = try await scope.configuredObjects()
        let manifest = try manifest(for: inventory)
        try await scope.addResources(to: &inventory, for: manifest)
        let plan = ApplyPlan(manifest, for: inventory, options: options)
        // Permissions come first, because objects that are hidden from the caller look like missing ones.
        try await checkEach(plan.steps) { try await authorize($0.action) }
        guard plan.problems.isEmpty else { throw APIError(.refused, plan.problems.joined(separator: "\n")) }
        try await checkEach(plan.steps) { try await preflight($0.action, inventory) }

        var report = ApplyReport(steps: plan.steps.map { ApplyStep($0) }, notices: [])
        try await checkProtections(of: plan, &report)
        report.notices += plan.notices
        if !plan.remoteVMs.isEmpty { report.remoteVMs = Dictionary(uniqueKeysWithValues: plan.remoteVMs.map { ($0.rawValue, $1) }) }
        if request.isPlan != true {
            await Requester.$consent.withValue(plan.stepConsent(given: Requester.consent)) { await execute(plan.steps, &report.steps) }
        }
        if !report.steps.contains(where: { $0.outcome == .failed }) { report.notices += await passthroughNotes(for: plan.steps) }
        if !plan.pendingRestarts.isEmpty, !report.steps.contains(where: { $0.outcome == .failed }) {
            let names = abbreviatedList(plan.pendingRestarts.map(\.rawValue), showing: 20)
            report.notices.append("Some changes take effect at the next start of: \(names). To restart running VMs, use --restart.")
        }
        if inventory[BackupPlan.self].isEmpty, report.steps.contains(where: { $0.kind == .backupPlan && $0.outcome == .done }) {
            report.notices.append("Backups protect no VM until you save their key outside the cluster: apus backup key --output FILE")
        }
        return report
    }

    private func options() throws(APIError) -> ApplyPlan.Options {
        guard request.pruneAll != true || request.pruneTag == nil else {
            throw APIError(.invalid, "Specify pruneTag or pruneAll, not both.")
        }
        let prune: ApplyPlan.PruneScope? = request.pruneAll == true ? .all : request.pruneTag.map { .tag($0) }
        return ApplyPlan.Options(restart: request.restart == true, force: request.force == true, prune: prune)
    }

    private func manifest(for inventory: ClusterInventory) throws(APIError) -> Manifest {
        guard !request.files.isEmpty else { throw APIError(.invalid, "The request contains no files. Specify at least one.") }
        guard request.files.allSatisfy({ $0.name.utf8.count <= 1_024 }) else {
            throw APIError(.invalid, "A file name has more than 1024 bytes. Use a shorter name.")
        }
        let ids = Dictionary(inventory.vms.map { ($0.machine.name, $0.machine.definition.id) }) { first, _ in first }
        let manifest: Manifest
        do { manifest = try Manifest(files: request.files) { ids[$0] ?? UUID() } } catch { throw APIError(.invalid, error.description) }
        // Even a plan without steps would reveal the settings of these objects.
        if scope.caller.sight != nil, let source = manifest.objects.first?.source {
            throw APIError(.forbidden, source.describe(scope.caller.refusal(of: Endpoints.networks.description).message))
        }
        return manifest
    }

    // MARK: Checks

    /// Collects the errors of all steps in one error.
    private func checkEach(_ steps: [ApplyPlan.Step], _ check: (ApplyPlan.Step) async throws -> Void) async throws {
        var errors: [APIError] = []
        for step in steps {
            do { try await check(step) } catch let error as APIError {
                let message = "\(ApplyStep(step).summary): \(error.message)"
                errors.append(APIError(error.code, step.source?.describe(message) ?? message))
            }
        }
        if let first = errors.first { throw APIError(first.code, errors.map(\.message).joined(separator: "\n")) }
    }

    /// The VM in the path needs no check, because the plan contains only VMs that the caller can see.
    private func authorize(_ action: ApplyPlan.Action) async throws {
        let call = action.call(by: scope.call.user)
        guard scope.caller.may(call: call.endpoint) else { throw scope.caller.refusal(of: call.endpoint) }
        if let creation = call.body as? CreateMachineRequest {
            try await scope.requireMayName(creation.hostFiles)
            try scope.requireMayAssignDevices(creation.definition)
            try await scope.requireMayTag(Set(creation.definition.tags ?? []))
        } else if let change = call.body as? ChangeMachineRequest {
            try await scope.requireMayName(change.definition.hostFiles)
            _ = try await scope(for: call).permitted(change)
        }
    }

    /// The checks that need the node's files or a backup repository.
    private func preflight(_ action: ApplyPlan.Action, _ inventory: ClusterInventory) async throws {
        if case .createVM(_, _, let images, _) = action, let path = images.values.filter({ $0.hasPrefix("/") && !Self.isFile($0) }).min() {
            throw APIError(.notFound, "The image \(quoted(path)) is not a file on the node. Copy it there, or see: apus image add --help")
        }
        guard var plan = action.change(of: BackupPlan.self)?.new else { return }
        // The preview rejects VMs that an earlier step has yet to create.
        let existing = (plan.machines ?? []).filter { name in inventory.vms.contains { $0.machine.name == name } }
        plan.machines = existing.isEmpty ? nil : existing
        let count = try await scope.node.call(Endpoints.previewBackupPlan, body: SetBackupPlanRequest(plan: plan)).deleted.count
        if count > 0, request.force != true {
            throw APIError(.refused, "The next runs would delete \(count) of the existing backups. Increase keep, or use --force.")
        }
    }

    /// Reports the losses of all steps together.
    ///
    /// - Throws: If the steps are to run, and the request does not name a loss.
    private func checkProtections(of plan: ApplyPlan, _ report: inout ApplyReport) async throws {
        guard let changes = plan.proposedChanges else { return }
        let losses = try await plan.unspecified(among: scope.node.call(Endpoints.protectionImpact, body: changes).losses ?? [])
        if request.isPlan != true { try Requester.consent.require(losses) }
        report.losses = losses.isEmpty ? nil : losses
        report.notices += losses.summary.map { "Loss: \($0)" }
        let unaccepted = Requester.consent.unaccepted(among: losses)
        if !unaccepted.isEmpty { report.notices.append("Applying these steps requires \(unaccepted.acceptanceOption).") }
        // The effects of a deletion can name any VM, so not every caller gets them.
        guard changes.deletedVMs?.isEmpty == false, scope.caller.may(call: Endpoints.protectionImpact.description) else { return }
        let deletions = ProtectionImpactRequest(deletedVMs: changes.deletedVMs)
        report.notices += try await scope.node.call(Endpoints.protectionImpact, body: deletions).warnings.map { "Warning: \($0)" }
    }

    /// The consequences for each VM whose devices change.
    private func passthroughNotes(for steps: [ApplyPlan.Step]) async -> [String] {
        var notices: [String] = []
        let changedMappings = Set(steps.compactMap { $0.action.change(of: DeviceMapping.self)?.new.name })
        for step in steps {
            let definition: VMDefinition
            switch step.action {
            case .createVM(let new, _, _, _) where new.hasHostDevices: definition = new
            case .changeVM(let new, let old, _) where new.hasHostDevices && new.hostDevices != old.hostDevices: definition = new
            default: continue
            }
            do {
                let notes = try await scope.node.call(Endpoints.startOutlook, body: definition).notes ?? []
                // The cluster knows only its current mappings. The first note applies to every VM with a device.
                let isOutdated = request.isPlan == true && !changedMappings.isDisjoint(with: definition.hostDevices)
                let later = "Its drain action and its failover nodes are shown after the mappings are applied."
                notices.append((isOutdated ? Array(notes.prefix(1)) + [later] : notes).joined(separator: " "))
            } catch { notices.append("Cannot determine the effects of the devices of \(definition.name). \(error)") }
        }
        return notices
    }

    /// Also true for a path inside an archive, such as `/srv/web.ova/disk1.vmdk`.
    private static func isFile(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_mode & S_IFMT != S_IFDIR : errno == ENOTDIR
    }

    // MARK: Execution

    /// The number of independent steps that run at the same time.
    private static let concurrentSteps = 8

    /// Runs the steps in order, and starts no further step after a failure.
    private func execute(_ steps: [ApplyPlan.Step], _ reports: inout [ApplyStep]) async {
        let planned = reports
        for index in reports.indices { reports[index].outcome = .skipped }
        await withTaskGroup(of: (index: Int, error: String?).self) { group in
            var (running, hasFailed) = (0, false)
            func wait(untilRunning limit: Int) async {
                while running > limit, let (index, error) = await group.next() {
                    (reports[index].outcome, reports[index].error) = (error == nil ? .done : .failed, error)
                    (running, hasFailed) = (running - 1, hasFailed || error != nil)
                }
            }
            for index in steps.indices {
                let overlaps = index > 0 && steps[index - 1...index].allSatisfy(\.action.isIndependent)
                await wait(untilRunning: overlaps ? Self.concurrentSteps - 1 : 0)
                if hasFailed { break }
                group.addTask { (index, await execute(step: index, of: steps, planned[index])) }
                running += 1
            }
            await wait(untilRunning: 0)
        }
    }

    /// - Returns: The error message if the step has failed.
    private func execute(step index: Int, of steps: [ApplyPlan.Step], _ report: ApplyStep) async -> String? {
        let action = steps[index].action
        let revision = action.revision(after: steps[..<index].lazy.map(\.action))
        let (title, endpoint) = (report.summary, action.call(by: nil).endpoint)
        let job = Job(.request, subject: report.name, title: title, operation: endpoint, isCancelable: endpoint.isCancelable)
        job.update { $0.step = "Step \(index + 1) of \(steps.count)" }
        do {
            guard !Task.isCancelled else { throw APIError(.refused, "The task was canceled before this step.") }
            _ = try await scope.stillAdmitted()
            try await routes.jobs.run(job) { try await perform(action, expecting: revision) }
            scope.logger.info("applied a step", metadata: ["caller": "\(scope.caller)", "step": "\(title)"])
            return nil
        } catch {
            scope.logger.info("failed to apply a step", metadata: ["step": "\(title)", "error": "\(error)"])
            Job.current?.update { $0.problem = "\(title): \(error)" }
            return "\(scope.caller.visible(error, answering: scope.body.text.withLock { $0 } ?? ""))"
        }
    }

    /// Sends a step through the same checks and handler as a separate request.
    private func perform(_ action: ApplyPlan.Action, expecting revision: Revision?) async throws {
        // Earlier steps can take hours, and another VM can have the name by now.
        if case .deleteVM(let old) = action, try await scope.node.call(Endpoints.machine, old.name).latestDefinition != old {
            throw APIError(.refused, "\(old.name) was changed by another request. Review it with: apus vm show \(old.name)")
        }
        var call = action.call(by: scope.call.user)
        call.revision = revision
        if let route = routes.requestChecks.first(where: { $0.endpoint.description == call.endpoint.description }) {
            let _: any Sendable = try await route.handle(call, in: scope(for: call))
        } else {
            let _: any Sendable = try await scope.node.handle(call)
        }
    }

    private func scope(for call: APICall<any Sendable>) -> RequestScope {
        RequestScope(
            node: scope.node, call: call.with(body: NoContent()), caller: scope.caller, address: scope.address, logger: scope.logger,
            stillAdmitted: scope.stillAdmitted)
    }
}
